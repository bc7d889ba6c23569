import type { ConfigMap, Stored } from '@berth/api';
import { type Drill, isDrillFinished } from '@berth/api/drill';
import { drillCeilingKey, parseCeiling, type Report } from '@berth/scenario';
import type { World } from '@berth/world';
import { type ApiClient, ApiFailure, isTransient } from '../client/api-client.ts';
import type { Terminal } from '../terminal/terminal.ts';

const drillsPath = '/apis/berth.dev/v1/drills';
const pollMs = 500;
/** The command gives up if it cannot read the drill, or no leader starts it, for this long. */
const patienceMs = 120_000;

export interface FollowedDrill {
  readonly world: World;
  /** Deletes the drill. */
  readonly signal: AbortSignal;
  onEffect(text: string, atMs: number): void;
}

/** A drill that ended without a report. */
export class DrillAborted extends Error {}

/** Creates a Drill whose name begins with that of the file's, so that a file can run again and earlier reports stay. */
export function createDrill(client: ApiClient, drill: Drill, options: { isDryRun: boolean }): Promise<Stored<Drill>> {
  const { name, ...metadata } = drill.metadata;
  const body = { ...drill, metadata: { ...metadata, generateName: `${name}-` } };
  const query = { dryRun: options.isDryRun ? 'All' : undefined };
  return client.json<Stored<Drill>>({ method: 'POST', path: drillsPath, query, body });
}

/** Waits for the report of a drill. */
export async function followDrill(client: ApiClient, name: string, options: FollowedDrill): Promise<Report> {
  const { onEffect, signal, world } = options;
  const path = `${drillsPath}/${name}`;
  let shown = 0;
  for (let seenMs = world.clock.monotonicMs(); world.clock.monotonicMs() - seenMs < patienceMs;) {
    if (signal.aborted) {
      await client.withRetries(world).json({ method: 'DELETE', path });
      throw new DrillAborted(`the command was interrupted, and has deleted the drill ${name} to end its faults`);
    }
    const drill = await client.json<Drill>({ path, signal: AbortSignal.timeout(10_000) }).catch((error: unknown) => {
      if (isNotFound(error)) throw new DrillAborted(`the drill ${name} was deleted`);
      if (!isTransient(error)) throw error;
    });
    const { effects = [], message, phase, report } = drill?.status ?? {};
    for (const { atMs = 0, number, text } of effects.filter((effect) => effect.number > shown)) {
      onEffect(text, atMs);
      shown = number;
    }
    if (report !== undefined) return report as unknown as Report;
    if (phase === 'Rejected') throw new Error(`the drill ${name} was rejected: ${message}`);
    if (drill !== undefined && isDrillFinished(drill)) throw new DrillAborted(`the drill ${name} was ${message}`);
    if (phase !== undefined) seenMs = world.clock.monotonicMs();
    await world.timers.sleep(pollMs);
  }
  throw new DrillAborted(`no leader is running the drill ${name}; agents end its faults at their deadlines`);
}

export interface CeilingFlags {
  readonly nodes?: string;
  readonly duration?: string;
  readonly faults?: string;
  readonly off?: boolean;
}

/** `berth drill ceiling`: changes the given values, and prints the ceiling. */
export async function setCeiling(client: ApiClient, terminal: Terminal, flags: CeilingFlags): Promise<number> {
  const { off = false, ...changes } = flags;
  const [namespace, name] = drillCeilingKey.split('/');
  const collection = `/api/v1/namespaces/${namespace}/configmaps`;
  const path = `${collection}/${name}`;
  const isChanged = Object.keys(changes).length > 0;
  if (off && isChanged) throw new Error('specify --off or limits, not both');
  const stored = await client.json<ConfigMap>({ method: off ? 'DELETE' : 'GET', path }).catch((error: unknown) => {
    if (!isNotFound(error)) throw error;
  });
  if (off || (stored === undefined && !isChanged)) {
    terminal.line('Drills are off.');
    return 0;
  }
  const data = { ...stored?.data, ...changes };
  if (data.nodes === undefined || data.duration === undefined)
    throw new Error('the first ceiling requires --nodes and --duration');
  const { faults } = parseCeiling(data);
  const body = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name }, ...stored, data };
  if (isChanged)
    await client.json(
      stored === undefined ? { method: 'POST', path: collection, body } : { method: 'PUT', path, body },
    );
  for (const line of [`nodes=${data.nodes}`, `duration=${data.duration}`, `faults=${faults.join(',')}`])
    terminal.line(line);
  return 0;
}

function isNotFound(error: unknown): boolean {
  return error instanceof ApiFailure && error.code === 404;
}
