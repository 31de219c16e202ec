// Asks every node for its status once a second and shows what they say. Each node speaks for itself. Of a node
// without a configured HTTP address, the page knows only whether it responds to this one.

const PERIOD_MS = 1000;
const PATIENCE_MS = 900;

async function statusOf(base) {
  const answer = await fetch(`${base}/status.json`, { cache: 'no-store', signal: AbortSignal.timeout(PATIENCE_MS) });
  if (!answer.ok) throw new Error(`status ${answer.status}`);
  return answer.json();
}

function cell(row, text, kind) {
  const td = row.insertCell();
  td.textContent = text;
  if (kind) td.className = kind;
  return td;
}

function duration(ms) {
  const s = Math.floor(ms / 1000);
  if (s < 60) return `${s} s`;
  if (s < 3600) return `${Math.floor(s / 60)} min`;
  return `${Math.floor(s / 3600)} h ${Math.floor(s % 3600 / 60)} min`;
}

function showNode(body, { node, http, status, error, responds }) {
  const row = body.insertRow();
  cell(row, node);
  if (responds !== undefined) {
    const text = `${responds ? 'responding' : 'no response'}; set members[].http to see more`;
    cell(row, text, responds ? 'good' : 'bad').colSpan = 5;
    return;
  }
  if (!status) {
    cell(row, `no response: ${error}`, 'bad').colSpan = 4;
  } else {
    cell(row, status.ready ? 'ready' : status.not_ready_because || 'not ready', status.ready ? 'good' : 'bad');
    cell(row, status.clients);
    cell(row, duration(status.uptime_ms));
    cell(row, status.version);
  }
  const link = document.createElement('a');
  link.href = http || '/';
  link.textContent = http || 'this node';
  cell(row, '').append(link);
}

function showReplica(body, replica, committed) {
  const row = body.insertRow();
  row.className = replica.owner ? 'leader' : '';
  const remarks = [replica.owner && 'owner', replica.diverged && 'diverged', replica.fault,
    replica.halted_index && `halted at entry ${replica.halted_index}: ${replica.halted_because}`].filter(Boolean).join(', ');
  const behind = Math.max(0, committed - replica.applied_index);
  for (const text of [
    replica.group, replica.replica, replica.role, replica.term, replica.tick || '–',
    replica.time_rate ? `${replica.time_rate} %` : '–', replica.sessions, replica.entities, replica.applied_index, behind,
    replica.durable_index,
  ]) cell(row, text);
  cell(row, remarks, replica.diverged || replica.fault || replica.halted_index ? 'bad' : '');
}

// The first line of `marchland admin health`, of what the nodes tell strangers.
function health(nodes) {
  const there = nodes.filter((n) => n.status);
  const found = new Map();
  for (const { level, summary } of there.flatMap((n) => n.status.findings ?? [])) found.set(summary, level);
  const heard = nodes.filter((n) => n.responds).length;
  if (there.length + heard < nodes.length) found.set('a node is not responding', 'at_risk');
  const serves = there.filter((n) => n.status.ready).length;
  const [count, doing] = heard ? [there.length + heard, 'responding'] : [serves, 'serving players'];
  const served = `${count} of ${nodes.length} ${nodes.length === 1 ? 'node' : 'nodes'} ${doing}`;
  const [worst] = [...found].sort((a, b) => (b[1] === 'not_served') - (a[1] === 'not_served'));
  if (!worst) {
    const left = spare(there, heard);
    const margin = left ? `can tolerate ${left} failure${left === 1 ? '' : 's'}` : 'cannot tolerate a node failure';
    return { text: `healthy: ${served}, ${margin}`, kind: 'good' };
  }
  const more = found.size > 1 ? ` (and ${found.size - 1} more)` : '';
  return { text: `${worst[1] === 'not_served' ? 'UNHEALTHY' : 'at risk'}: ${worst[0]}${more}; ${served}`, kind: 'bad' };
}

// Nodes that may fail before the first group of a world has no majority.
function spare(nodes, heard) {
  const groups = new Map();
  for (const replica of nodes.flatMap((n) => n.status.groups).filter((r) => !r.group.startsWith('realm('))) {
    const group = groups.get(replica.group) ?? { voters: 0, there: heard };
    group.voters = Math.max(group.voters, replica.voters.length);
    if (!['rebuilding', 'learner'].includes(replica.role) && !replica.fault) group.there += 1;
    groups.set(replica.group, group);
  }
  const spares = [...groups.values()].map(({ voters, there }) =>
    Math.max(0, Math.min(there, voters) - Math.floor(voters / 2) - 1));
  return spares.length ? Math.min(...spares) : 0;
}

async function refresh() {
  const own = await statusOf('');
  const byNumber = new Map([{ node: own.node, http: '' }, ...own.peers, ...own.members].map((n) => [n.node, n]));
  const members = [...byNumber.values()].sort((a, b) => a.node - b.node);
  const nodes = await Promise.all(members.map(async ({ node, http, responds }) => {
    if (node === own.node) return { node, http, status: own };
    if (!http) return { node, responds };
    try {
      return { node, http, status: await statusOf(http) };
    } catch (error) {
      return { node, http, error: error.message };
    }
  }));
  const replicas = nodes.flatMap((n) => n.status?.groups ?? []).sort((a, b) =>
    a.group.localeCompare(b.group, undefined, { numeric: true }) || a.replica.localeCompare(b.replica, undefined, { numeric: true }));
  const committed = new Map();
  for (const r of replicas) committed.set(r.group, Math.max(committed.get(r.group) ?? 0, r.committed_index));

  const nodeRows = document.createElement('tbody');
  nodes.forEach((n) => showNode(nodeRows, n));
  document.getElementById('nodes').replaceChildren(...nodeRows.rows);
  const groupRows = document.createElement('tbody');
  replicas.forEach((r) => showReplica(groupRows, r, committed.get(r.group)));
  document.getElementById('groups').replaceChildren(...groupRows.rows);

  const { text, kind } = health(nodes);
  show('health', text, kind);

  const there = nodes.filter((n) => n.status);
  const players = there.reduce((sum, n) => sum + n.status.clients, 0);
  const trouble = nodes.filter((n) => !n.status?.ready && !n.responds).length;
  const scope = `${nodes.length} ${nodes.length === 1 ? 'node' : 'nodes'}`;
  return `${scope}${trouble ? `, ${trouble} not ready` : ''} · ${committed.size} groups · ${players} players`;
}

function show(id, text, kind) {
  const element = document.getElementById(id);
  // A screen reader says it again whenever it is set.
  if (element.textContent !== text) element.textContent = text;
  element.className = kind;
}

async function run() {
  for (;;) {
    try {
      show('summary', await refresh(), '');
    } catch (error) {
      show('health', `This node is not responding: ${error.message}`, 'bad');
    }
    await new Promise((wake) => setTimeout(wake, document.hidden ? 5 * PERIOD_MS : PERIOD_MS));
  }
}

run();
