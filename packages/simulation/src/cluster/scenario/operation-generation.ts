import { SeededRandom } from '@berth/world';
import {
  type Change,
  type Database,
  databaseHost,
  databaseName,
  type Fault,
  hostNames,
  type Settings,
  type Step,
  type VolumeOperation,
} from './scenario.ts';

/** Draws overlapping maintenances. They have their own random numbers, so the other steps of a seed stay the same. */
export function drawOperations(seed: number, { nodes }: Settings, durationMs: number): Step[] {
  const random = new SeededRandom(seed, 'operations');
  const names = hostNames('node', nodes);
  const contested = random.pick(names);
  const drawNode = (): string => (random.chance(0.5) ? contested : random.pick(names));
  const maintenances = Array.from({ length: random.between(2, 6) }, (_, index): Step => {
    const requester = random.pick(['User', 'Reboot'] as const);
    const change = {
      kind: 'maintain',
      name: `maintenance-${index + 1}`,
      node: drawNode(),
      requester,
      action: random.pick(['Drain', 'Drain', 'Cordon', 'Reserve'] as const),
      ...((requester === 'Reboot' || random.chance(0.3)) && { slots: random.between(1, 2) }),
      forMs: random.between(50, 8_000),
    } as const;
    return { atMs: random.between(0, durationMs), change };
  });
  const cordons = Array.from({ length: random.between(0, 2) }, (): Step => {
    const kind = random.pick(['cordon', 'uncordon'] as const);
    return { atMs: random.between(0, durationMs), change: { kind, node: drawNode() } };
  });
  return [...maintenances, ...cordons];
}

/** By this time, the database usually has its first standby copies. */
const protectedMs = 5_000;

/** Draws a database, overlapping operations on its claims, and faults of its node. */
export function drawDatabase(seed: number, { nodes }: Settings, durationMs: number): Step[] {
  const random = new SeededRandom(seed, 'database');
  const database: Database = {
    failover: random.pick(['automatic', 'automatic', 'manual', 'incomplete'] as const),
    ...(random.chance(0.85) && { pauseSeconds: random.pick([1, 5]) }),
    ...(random.chance(0.7) && { hooks: random.pick(['reliable', 'reliable', 'reliable', 'flaky'] as const) }),
  };
  const workload = {
    ...databaseName,
    ...({ kind: 'StatefulSet', replicas: 1, version: 1, cpuMillis: 0, claim: 'ReadWriteOnce' } as const),
    ...(random.chance(0.5) && ({ probe: true } as const)),
    database,
  };
  const steps: Step[] = [{ atMs: 0, change: { kind: 'apply', workload } }];
  const add = (change: Change, atMs = random.between(2_000, protectedMs + durationMs)): void =>
    void steps.push({ atMs, change });
  const operate = (operation: VolumeOperation['operation'], atMs?: number): void =>
    add({ kind: 'operate', operation, name: `${operation}-${steps.length}`, pick: random.between(0, 99) }, atMs);
  const lateMs = (): number => protectedMs + random.between(0, durationMs);
  operate('backup', random.between(1_000, protectedMs));
  for (let left = random.between(2, 7); left > 0; left--)
    operate(random.pick(['backup', 'backup', 'move', 'move', 'restore', 'failover'] as const));
  if (random.chance(0.5)) operate('restore', lateMs());
  if (random.chance(0.3)) add({ kind: 'delete-pod', app: databaseName.name, pick: 0 });
  if (random.chance(0.4)) {
    const drain = {
      kind: 'maintain',
      name: 'evacuation',
      requester: 'User',
      action: 'Drain',
      moveVolumes: true,
    } as const;
    add({ ...drain, node: random.pick(hostNames('node', nodes)), forMs: random.between(1_000, 10_000) });
  }
  const hosts = [databaseHost];
  const faults: Fault[] = [
    ...(['power-loss', 'kill', 'pause', 'engine-down'] as const).map((kind) => ({ kind, hosts })),
    { kind: 'cut', hosts, from: 'all' },
  ];
  if (random.chance(0.5)) steps.push({ atMs: lateMs(), fault: random.pick(faults), forMs: random.between(200, 4_000) });
  if (random.chance(0.5)) {
    const atMs = lateMs();
    // An automatic failover begins after about 35 s, so the node returns shortly before, during or after it.
    if (database.failover === 'manual') steps.push({ atMs, fault: { kind: 'power-loss', hosts }, forMs: 15_000 });
    else steps.push({ atMs, fault: random.pick(faults), forMs: random.between(28_000, 45_000) });
    if (database.failover === 'manual' || random.chance(0.5)) operate('failover', atMs + random.between(5_000, 12_000));
  }
  return steps;
}

/** Draws up to three recoveries and restores of the cluster. */
export function drawRecoveries(seed: number, { nodes }: Settings, durationMs: number): Step[] {
  const random = new SeededRandom(seed, 'recoveries');
  const accidents = new SeededRandom(seed, 'accidents');
  const failovers = new SeededRandom(seed, 'failovers');
  return Array.from({ length: random.pick([1, 1, 2, 3]) }, () => ({
    atMs: random.between(2_000, protectedMs + durationMs),
    recovery: {
      kind: random.pick(['recover', 'restore', 'restore-keeping-nodes'] as const),
      pick: random.between(0, 99),
      downMs: random.between(2_000, 8_000),
      reboots: hostNames('node', nodes).filter(() => random.chance(0.3)),
      ...(accidents.chance(0.3) && { rescueStep: accidents.pick([0, 0, 0, 1, 2, 3, 4, 5]) }),
      delaysDatabase: accidents.chance(0.5),
      ...(failovers.chance(0.6) && { failover: failovers.pick(['at-any-time', 'during-a-refresh'] as const) }),
    },
  }));
}

/** Draws full volume disks, and more backups of the database than their schedule keeps. */
export function drawShortages(seed: number, { nodes }: Settings, durationMs: number): Step[] {
  const random = new SeededRandom(seed, 'shortages');
  const drawMs = (): number => random.between(1_000, protectedMs + durationMs);
  const backups = Array.from(
    { length: random.pick([0, 3]) },
    (_, pick): Step => ({
      atMs: drawMs(),
      change: { kind: 'operate', operation: 'scheduled-backup', name: `often-${pick}`, pick },
    }),
  );
  const hosts = hostNames('node', nodes).filter(() => random.chance(0.7));
  const full = {
    atMs: drawMs(),
    fault: { kind: 'full-volume-disk', hosts },
    forMs: random.between(1_000, 8_000),
  } as const;
  return random.chance(0.5) ? [...backups, full] : backups;
}

/** Draws applications that lose their claim or namespace once or twice. */
export function drawDeletions(seed: number, durationMs: number): Step[] {
  const random = new SeededRandom(seed, 'deletions');
  return Array.from({ length: random.between(2, 3) }, (_, index): Step => {
    const rounds = Array.from({ length: random.between(1, 2) }, () => ({
      deletes: random.pick(['claim', 'namespace'] as const),
      redeploys: random.chance(0.5),
      restores: random.chance(0.75),
      waitMs: random.between(0, 2_000),
    }));
    return { atMs: random.between(0, durationMs / 2), change: { kind: 'delete-data', name: `team-${index}`, rounds } };
  });
}

/** Draws conversions of the database's node, and kills and power losses during the first. */
export function drawConversions(seed: number): Step[] {
  const random = new SeededRandom(seed, 'conversions');
  const atMs = random.between(2_000, 8_000);
  const later = Array.from({ length: random.between(0, 2) }, () =>
    random.pick(['UseDisk', 'Return', 'Return', 'RemoveOldData'] as const),
  );
  const rounds = ['UseDisk' as const, ...later].map((action) => ({
    action,
    forMs: random.pick([random.between(500, 12_000), 50_000]),
  }));
  const faults = Array.from(
    { length: random.between(0, 3) },
    (): Step => ({
      atMs: atMs + random.between(0, 12_000),
      fault: { kind: random.pick(['kill', 'power-loss'] as const), hosts: [databaseHost] },
      forMs: random.between(200, 2_000),
    }),
  );
  return [{ atMs, change: { kind: 'convert', name: 'conversions', rounds } }, ...faults];
}
