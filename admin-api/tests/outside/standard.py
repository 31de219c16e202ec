"""standard.py READY_FILE: gRPC's own client asks a node for its health, and finds the admin service by reflection."""

import json
import sys
from pathlib import Path

import grpc
from google.protobuf.descriptor_pool import DescriptorPool
from grpc_health.v1.health_pb2 import HealthCheckRequest, HealthCheckResponse
from grpc_health.v1.health_pb2_grpc import HealthStub
from grpc_reflection.v1alpha.proto_reflection_descriptor_database import ProtoReflectionDescriptorDatabase

ready = json.loads(Path(sys.argv[1]).read_text(encoding="utf-8"))
files = (Path(ready[key]).read_bytes() for key in ("authority", "admin_key", "admin_certificate"))
options = [("grpc.ssl_target_name_override", "marchland.cluster"), ("grpc.enable_http_proxy", 0)]
with grpc.secure_channel(ready["nodes"][0]["grpc"], grpc.ssl_channel_credentials(*files), options) as channel:
    health = HealthStub(channel)
    assert health.Check(HealthCheckRequest(), timeout=10).status == HealthCheckResponse.SERVING
    watched = health.Watch(HealthCheckRequest(service="none"), timeout=10)
    assert next(watched).status == HealthCheckResponse.SERVICE_UNKNOWN
    # At exit, its destructor can wait for ever for a lock that a stopped thread of gRPC holds.
    del watched

    reflection = ProtoReflectionDescriptorDatabase(channel)
    [admin] = [name for name in reflection.get_services() if name.endswith(".Admin")]
    assert "Operate" in DescriptorPool(reflection).FindServiceByName(admin).methods_by_name
print("health and reflection: ok")
