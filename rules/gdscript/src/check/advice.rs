//! What to tell the author of a name that means nothing here.

use crate::diagnostic::{Checked, Problem};
use crate::library::engine::catalogue;
use crate::syntax::ast::Name;

const NO_NODES: &str = "there are no nodes; use a class that extends `RefCounted`, and pass objects as arguments";
const NO_FILES: &str = "scripts cannot reach files; use constants, or `preload` a resource";
const NO_NETWORK: &str = "scripts cannot reach the network; let the host pass the data";
const NO_DEVICES: &str = "input, sound, translation and display belong to the client; pass what the rules need";
const NO_PHYSICS: &str = "Godot's physics and navigation are missing; use the host's, `Geometry2D` or `AStarGrid2D`";
const NO_THREADS: &str = "a script runs on one thread; call the function directly";
const NO_REFLECTION: &str = "scripts can list only variables; use `get_property_list`, `get`, `set`, `call` or `is`";
pub(super) const NO_LISTENERS: &str =
    "a `Resource` can emit signals, but only a client can listen; call a function, or keep a `Callable`";

/// The parts of Godot that people reach for first, and what to do instead.
const BY_NAME: &[(&str, &str)] = &[
    ("Expression", "text cannot be run as code; write the formula as a function, and choose it by name with `call`"),
    ("ResourceUID", "pass the `uid://` to `load` or `preload`, and read the `resource_path` of the result"),
    ("error_string", "print the code, or the `get_error_message()` of a `JSON`"),
    ("get_image get_image_3d get_seamless_image get_seamless_image_3d", "there are no images; call `get_noise_2d`"),
    ("compress decompress decompress_dynamic", "the result depends on a library's version; keep the bytes as they are"),
    (
        "Timer SceneTreeTimer Tween create_timer create_tween",
        "nothing runs later by itself; let the host call a function",
    ),
    ("OS Engine Performance ProjectSettings", "it would differ between machines; use a constant, or ask the host"),
    (
        "SceneTree NodePath get_tree get_node get_node_or_null get_parent get_children add_child queue_free \
        instantiate",
        NO_NODES,
    ),
    ("FileAccess DirAccess ConfigFile ResourceSaver XMLParser ZIPReader take_over_path", NO_FILES),
    ("HTTPRequest HTTPClient IP TCPServer UDPServer ENetConnection multiplayer", NO_NETWORK),
    ("Input InputMap DisplayServer AudioServer RenderingServer TranslationServer tr tr_n", NO_DEVICES),
    ("Thread Mutex Semaphore WorkerThreadPool", NO_THREADS),
    (
        "ClassDB get_method_list get_script_method_list get_script_constant_map set_script get_indexed \
        set_indexed inst_to_dict dict_to_inst type_exists",
        NO_REFLECTION,
    ),
    ("get_stack print_stack", "an error or a failed `assert` shows its stack trace"),
    ("get_meta set_meta has_meta remove_meta get_meta_list", "only a `Resource` has metadata; declare a variable"),
    (
        "get_instance_id instance_from_id is_instance_id_valid weakref WeakRef free get_rid RID",
        "it depends on addresses or lifetimes; use the value itself",
    ),
    ("Projection", "use a `Transform3D`, or keep its columns in `Vector4`s"),
    ("print_verbose printraw", "use `print`"),
    ("Crypto CryptoKey", "its random bytes would differ between machines; take random numbers from the host"),
    (
        "Signal connect disconnect is_connected emit emit_signal has_signal add_user_signal changed \
        get_incoming_connections get_signal_list",
        NO_LISTENERS,
    ),
    ("call_deferred set_deferred rpc rpc_id", "call the function directly"),
];

/// For the engine classes that extend one of these.
const BY_BASE: &[(&str, &str)] = &[
    ("Node", NO_NODES),
    ("MainLoop", NO_NODES),
    ("StreamPeerBuffer", "use the `encode_` and `decode_` methods of `PackedByteArray`"),
    ("StreamPeer", NO_NETWORK),
    ("PacketPeer", NO_NETWORK),
    ("MultiplayerAPI", NO_NETWORK),
    ("Object", "this class of Godot is left out; use it in the client, or write what the rules need in GDScript"),
];

fn remedy_by_name(name: &str) -> Option<&'static str> {
    BY_NAME.iter().find(|(names, _)| names.split(' ').any(|it| it == name)).map(|(_, remedy)| *remedy)
}

/// For a missing member of an engine class that is mostly left out, such as `Engine`.
pub(super) fn check_partial_class(class: &str, member: Name<'_>) -> Checked<()> {
    let Some(remedy) = remedy_by_name(class) else { return Ok(()) };
    member.span.advise(Problem::Unsupported(format!("{class}.{}", member.text)), remedy)
}

fn remedy_for(name: &str) -> Option<&'static str> {
    if let Some(remedy) = remedy_by_name(name) {
        return Some(remedy);
    }
    let is_physics = name.starts_with("Physics") || name.starts_with("Navigation");
    if is_physics && catalogue::has(name) && !catalogue::inherits(name, "Node") {
        return Some(NO_PHYSICS);
    }
    BY_BASE.iter().find(|(base, _)| catalogue::inherits(name, base)).map(|(_, remedy)| *remedy)
}

/// Refuses a name, with the advice for that part of Godot or with the nearest of the `known` names.
pub(super) fn unknown<'k, T>(name: Name<'_>, problem: Problem, known: impl Iterator<Item = &'k str>) -> Checked<T> {
    if let Some(remedy) = remedy_for(name.text) {
        return name.span.advise(Problem::Unsupported(name.text.into()), remedy);
    }
    // The comparison takes quadratic time.
    let candidates = known.filter(|it| it.len() < 64 && it.len().abs_diff(name.text.len()) <= 2 && *it != name.text);
    let is_class = |it: &str| it.starts_with(|c: char| c.is_ascii_uppercase());
    let candidates = candidates.filter(|it| is_class(it) == is_class(name.text) || it.eq_ignore_ascii_case(name.text));
    match candidates.map(|it| (strsim::osa_distance(name.text, it), it)).min() {
        Some((edits, nearest)) if 3 * edits <= name.text.len() => {
            name.span.advise(problem, &format!("did you mean `{nearest}`?"))
        }
        _ if matches!(problem, Problem::Unknown(_))
            && is_class(name.text)
            && name.text.contains(char::is_lowercase) =>
        {
            name.span.advise(problem, "there are no autoloads; to use another script, give it a `class_name`")
        }
        _ => name.span.refuse(problem),
    }
}
