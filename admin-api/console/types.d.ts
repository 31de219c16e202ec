// The parts of the API's documents that the console reads. /api/v1/openapi.json describes them.

type Child = Node | string | number | false | null | undefined | Child[];
type Values = Record<string, string>;

interface Operator { name: string; gives_orders: boolean; moderates: boolean }
interface Ground { region: number; min_x: number; min_z: number; max_x: number; max_z: number }
interface Region extends Ground {
  owner: number | null; hosts: number[]; players: number; entities: number; step_us: number; load_percent: number;
  asleep: boolean; positions?: [number, number][];
}
interface World {
  map_epoch: number; regions: Region[];
  balancer: { mode: string; advice: string; players_max: number; paused_s: number };
}
interface LayerPicture {
  cell_m: number; x: number; z: number; step: number; width: number; height: number;
  palette: string[]; squares: number[]; values: number[]; regions: number[];
}
interface CellEdit {
  time: number; character: number; name: string; layer: string; before: string; after: string; is_revert: boolean;
}
interface Inspection {
  subject: 'entities' | 'resources' | 'keys' | 'types' | 'services'; id?: string; service?: string; with?: string[];
  where?: string[]; area?: number[]; region?: number; map?: string; instance?: string; after?: string; limit?: number;
}
interface InspectionPage<T> { items: T[]; next: string | null; unanswered: { group: string; reason: string }[] }
interface InspectedType { id: string; shape: unknown; kind?: string; is_internal?: boolean }
interface InspectedTimer {
  message: string; fields?: unknown; key?: string | null; left_ms?: number; every_ms?: number | null;
  has_failed?: boolean;
}
interface InspectedLot {
  asset: string; count: number | string; item: string | null; data: unknown; bound_to?: string | null;
  place?: string | null;
}
interface InspectedEntity {
  id: string; name: string; kind: string | null; character: string | null; region: number | null; map: string | null;
  position: number[]; status: string | null; components: Record<string, unknown>; timers: InspectedTimer[];
  goods: InspectedLot[];
}
interface InspectedRegion {
  region: number | null; map: string | null; resources: Record<string, unknown>;
  cuts: { field: string; next: number; length: number }[];
}
interface InspectedKey {
  id: string; state: unknown; timers?: InspectedTimer[]; goods?: InspectedLot[];
  rows?: { type: string; key: unknown[]; fields: unknown }[];
}
interface ListedWorld {
  id: number; name: string; online: boolean; players: number; maintenance: string | null; console: string;
  here: boolean;
}
interface Operation {
  id: number; kind: string; text: string; state: string; note: string; actor: string; reason_text: string;
  ordered_ms: number; changed_ms: number; before: Ground[]; after: Ground[];
}
interface PlayerHistory {
  account: string | null; username: string | null; characters: { id: number; name: string | null }[];
  renames: { from: string; to: string; at_ms: number; by_player: boolean }[]; operations: Operation[];
  next: number | null;
}
interface Publication { number: number; rules: string; at_ms: number; actor: string; reason: string }
interface Trouble { level: 'at_risk' | 'not_served'; nodes: number[]; summary: string; cause: string; remedy: string }
interface Vitals {
  ready: boolean; version: string; rules_version: number | null; uptime_ms: number; cpu_percent: number | null;
  memory_bytes: number | null; disk_free_bytes: number | null; replicas: number; regions_owned: number; clients: number;
  certificate_ends_ms: number | null;
}
interface Machine {
  node: number; state: string; zone: string; grpc: string; http: string; vitals: Vitals | null; refuses: boolean;
}
interface Replica {
  group: string; replica: string; role: string; term: number; voters: string[]; tick: number; time_rate: number;
  sessions: number; entities: number; committed_index: number; applied_index: number; durable_index: number;
  asleep: boolean; diverged: boolean; fault?: string; halted_because?: string; awaits_rules: boolean; panics: number;
  dead_letters: number; skipped_entries: number;
}
interface NodeStatus { node: number; groups: Replica[] }
interface PublicStatus extends NodeStatus {
  findings: Pick<Trouble, 'level' | 'summary'>[]; peers: { node: number; responds: boolean }[];
  members: { node: number; http: string }[];
}
interface Cluster {
  world: string; node: number; now_ms: number; may_fail: number; problems: Trouble[]; notices: Trouble[];
  nodes: Machine[]; players: number; awake: number; backup_ms_ago: number | null; services: Replica[];
  failing_regions: Replica[]; kept_messages: { refused: number; retrying: number; failed: number };
  handlers: { name: string; core_percent: number }[];
}
interface Sample {
  at_ms: number; players: number; tick_us: number; tick_max_us: number; commit_us: number; commit_max_us: number;
  handoffs_per_min: number;
}
interface NodeEvent { node: number; at_ms: number; kind: string }
interface AssetReport {
  asset: string; minted: number; burned: number; held: number; in_flight: number; balanced: boolean;
}
interface CheckedBackups {
  intact: number[]; damaged: number[]; unchecked: number[]; vanished: number[]; checked_ms: number | null;
}
interface Backups {
  schedule: {
    to: string; every_ms: number; keep_days: number; encrypted: boolean; node: number | null; running: boolean;
    failure: string | null; checks: CheckedBackups | null;
  } | null;
  backups: {
    taken_ms: number; number: number; folder: string; bytes: number; new_bytes: number; characters: number;
    files: 'intact' | 'damaged' | 'vanished' | 'not_checked' | 'deleted' | 'intact_when_written';
  }[];
  verified: {
    at_ms: number; by: string; sound: boolean; error: string;
    report: (Record<string, number | unknown[]> & { assets?: AssetReport[] }) | null;
  } | null;
  verifying: boolean;
}
interface Instances {
  instances: {
    template: string; id: string; region: number; state: string; players: number; parameters: Values;
    properties: Values;
  }[];
  next?: string; regions: number; standbys: number;
}
interface KeptMessage {
  id: string; state: 'Refused' | 'Retrying' | 'Failed'; message: string; from: string; to: string; reason: string;
  attempts: number; since_ms: number; content: string;
}
interface Events { events: { id: number; time_ms: number; type: string; data: unknown }[] }
interface WebhookFailure { id: number; error: string; attempts: number; since_ms: number }
interface Webhook {
  name: string; waiting: number; failing: WebhookFailure | null; event: unknown; retry_in_ms: number | null;
  skipped: WebhookFailure[]; resends: number[];
}
interface Failure { text: string; last_ms: number; count: number; replay: string | null }
interface CallReport { results: { region: number | null; outcome: string; result?: unknown; error?: string }[] }

type GameType = string | { named?: string; optional?: GameType; list?: GameType; map?: GameType[] };
interface GameField { name: string; spelling?: string; doc: string; type: GameType; default?: boolean }
type GameTypes = Record<string, { doc: string; kind: 'struct' | 'enum' | 'oneof'; fields: GameField[] }>;
interface Command {
  name: string; arguments: Values; request?: { name: string; types: GameTypes } | null; character?: boolean;
  kind?: 'service_command' | 'character_command' | 'character_query'; role?: 'viewer' | 'game_master' | 'operator';
}

interface Found {
  characters: { id: number; name: string; account: string; online: boolean; deleted: boolean }[];
  users: { username: string; account: string }[]; warning: string | null;
}
interface Sanction { reason: string; until_ms: number | null }
interface Character {
  id: number; name: string; created_ms: number; online: boolean; erase_at_ms: number | null; region: number | null;
  map?: string | null; moves_to_map?: string | null; height?: number;
  position?: number[]; moves_to: number[] | null; items?: { id: string; kind: number; hex: string }[];
  components?: Record<string, unknown> & { SocialMemberships?: { seats?: { kind: string; key: string }[] } };
}
interface Account {
  account: string; staff: boolean; slots: number; ban: Sanction | null; mute: Sanction | null; characters: Character[];
  built_in: {
    username: string | null; created_ms: number; logins: { label: string; created_ms: number; refreshed_ms: number }[];
  } | null;
  warning: string | null;
}

interface Named { id: number; name: string }
interface ListedPlayer {
  id: number | null; name: string | null; account: string; online: boolean; region: number | null;
  ban: Sanction | null; mute: Sanction | null;
}
interface Guild { name: string; motd: string; members: (Named & { rank: string })[] }
interface ChatLine {
  channel: string; to: string; from: number; name: string; text: string; time: number; number: number;
}
interface ReportSummary { id: number; time: number; reporter: Named; accused: Named; reason: string }
interface PlayerReport { summary: ReportSummary; channel: string; lines: ChatLine[]; reported?: number | null }
interface LedgerLine {
  time: number; asset: string; count: number; change: number; item?: string | null; from: string; to: string;
  stage: string; cause: string; note: string; from_name?: string; to_name?: string; data?: string;
}
interface LedgerPage { holder: string; lines: LedgerLine[]; next?: string | null; is_trimmed: boolean; place?: string }

/** What a page is drawn from. */
interface View { id: string | undefined; query: URLSearchParams; operator: Operator }

interface Holding {
  place: string; place_name: string; is_own: boolean; asset: string; count: number; item?: string; data?: string;
  is_bound: boolean;
}
interface ListedAsset { id: string; name?: string | null; is_retired: boolean }
interface GameMap { name: string; region?: number; players: number; is_closed?: boolean }
interface OwnedPage { holder: string; name: string; goods: Holding[]; next?: string }
interface QueuedCommand { id: number; name: string; arguments: string; by: string }
interface Receiver {
  holder: string; name: string; place?: string; asset: string; count: number; cause: string; time: number;
}
interface GoodsResult {
  count?: number; waiting?: number; also_waiting?: boolean; total?: number; warning?: string; revoked?: number;
}
