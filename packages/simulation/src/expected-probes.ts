import type { NoticeKind } from '@berth/raft';
import type { FaultKind } from './consensus/fault.ts';
import type { Probes } from './probes.ts';

/** Every fault that a plan can hold must have been injected. */
const faults: Readonly<Record<FaultKind, true>> = {
  crash: true,
  'crash-after-promise': true,
  'crash-all': true,
  partition: true,
  pause: true,
  usurp: true,
  'disk-stall': true,
  'write-error': true,
  'disk-low': true,
  rot: true,
  'lose-tail': true,
  wipe: true,
  transfer: true,
  add: true,
  promote: true,
  demote: true,
  remove: true,
  replace: true,
  upgrade: true,
  'wall-jump': true,
};

/**
 * The probes of each notice kind. A new kind does not compile until its probes are listed. An empty list means that
 * only a faulty peer causes it.
 */
const noticed: Readonly<Record<NoticeKind, readonly string[]>> = {
  'campaign-started': ['pre-vote-started', 'campaign-timeout', 'campaign-transfer', 'campaign-while-joint'],
  'election-won': [
    'election-won',
    'election-won-while-joint',
    'election-won-with-open-change',
    'election-won-with-uncommitted-tail',
  ],
  'election-lost': ['election-lost'],
  'stepped-down': [
    'stepped-down-higher-term',
    'stepped-down-no-quorum',
    'stepped-down-hung-disk',
    'stepped-down-removed',
  ],
  'vote-refused': [
    'vote-refused-leader-known',
    'vote-refused-log-behind',
    'vote-refused-voted-otherwise',
    'vote-refused-old-term',
    'vote-refused-quarantined',
    'pre-vote-refused-leader-known',
    'pre-vote-refused-log-behind',
    'pre-vote-refused-old-term',
    'pre-vote-refused-quarantined',
    'pre-vote-refused-hung-disk',
  ],
  truncated: ['truncated-one', 'truncated-many'],
  'peer-state': ['peer-probe', 'peer-replicate', 'peer-snapshot'],
  'peer-restarted': ['peer-restarted'],
  'stale-incarnation': ['stale-incarnation'],
  'promise-lost': ['promise-lost'],
  'quarantine-entered': ['quarantine-entered'],
  'quarantine-left': ['quarantine-left'],
  'disk-hung': ['disk-hung'],
  'disk-recovered': ['disk-recovered'],
  'snapshot-sending': ['snapshot-sending'],
  'snapshot-resumed': ['snapshot-resumed'],
  'snapshot-sent': ['snapshot-sent'],
  'snapshot-aborted': ['snapshot-aborted'],
  'snapshot-installed': ['snapshot-installed', 'snapshot-installed-over-log'],
  'snapshot-unneeded': ['snapshot-unneeded'],
  compacted: ['compacted'],
  'transfer-started': ['transfer-started'],
  'learner-caught-up': ['learner-caught-up'],
  'reads-confirmed': ['read-confirmed', 'reads-confirmed-in-batch'],
  removed: ['removed'],
  'feature-level': ['feature-level'],
  halted: ['halted'],
  'bad-message': [],
};

/** Probes of the drivers, the state machine and the network. */
const elsewhere = [
  'change-appended',
  'change-rejected',
  'crash-after-promise',
  'damage-found',
  'duplicate-deduplicated',
  'expired-session-rejected',
  'fenced-write-rejected',
  'group-commit',
  'handshake-rejected',
  'joint-in-force',
  'partial-snapshot-kept',
  'record-corrupted',
  'second-change-rejected',
  'snapshot-damaged',
  'tail-lost',
  'torn-tail-discarded',
  'write-error-aborts',
];

/** Probes that may be hit but are not required. */
const rare = ['second-change-appended', 'vote-refused-hung-disk', 'bad-message'];

/** All probes that a long search must hit. */
const expectedProbes: readonly string[] = [
  ...Object.keys(faults).map((kind) => `fault-${kind}`),
  ...Object.values(noticed).flat(),
  ...elsewhere,
].sort();

/** The expected probes that were not hit. */
export function neverReached(probes: Probes): string[] {
  return expectedProbes.filter((name) => probes.count(name) === 0);
}

/** Probes that were hit but are not listed, so that no search would notice their absence. */
export function unknownProbes(probes: Probes): string[] {
  return probes.all.map(([name]) => name).filter((name) => !expectedProbes.includes(name) && !rare.includes(name));
}
