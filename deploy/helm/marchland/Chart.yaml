apiVersion: v2
name: marchland
description: One Marchland world, with its nodes, edges and scheduled backups
type: application
version: 0.2.0
appVersion: 0.2.0
# For the first ordinal of a StatefulSet, the pod index label, and the sleep hook.
kubeVersion: ">=1.30.0-0"
