import { existsSync, readFileSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { buffer } from 'node:stream/consumers';
import type { ForkSource } from '@berth/fork';
import type { World } from '@berth/world';
import type { ApiClient } from '../client/api-client.ts';
import type { Terminal } from '../terminal/terminal.ts';

export interface PlanContext {
  readonly terminal: Terminal;
  readonly world: World;
  /** Connects, runs `work` and uses its result as the exit code. */
  withClient(work: (client: ApiClient) => Promise<number>): Promise<void>;
}

export interface SourceFlags {
  readonly at?: string;
  readonly snapshot?: string;
  readonly schedulerConfig?: string;
  readonly withSecrets?: readonly string[];
}

export function snapshotSource(path: string, { at, schedulerConfig, withSecrets }: SourceFlags): ForkSource {
  if (at !== undefined) throw new Error('specify --at or --snapshot, not both');
  if (withSecrets !== undefined)
    throw new Error('--with-secrets requires a cluster: the Secrets in a snapshot are encrypted');
  if (!existsSync(path)) throw new Error(`--snapshot: file ${path} does not exist`);
  if (statSync(path).isDirectory()) throw new Error(`--snapshot: expected a file, but ${path} is a directory`);
  if (schedulerConfig !== undefined && !existsSync(schedulerConfig))
    throw new Error(`--scheduler-config: file ${schedulerConfig} does not exist`);
  const profiles = schedulerConfig === undefined ? {} : { schedulerConfig: readFileSync(schedulerConfig, 'utf8') };
  return { kind: 'snapshot', path: resolve(path), ...profiles };
}

/** Downloads what the user may list, with the values of the Secrets in `usefulSecrets`. */
export async function clusterSource(
  client: ApiClient,
  flags: SourceFlags,
  usefulSecrets: readonly string[] = [],
): Promise<ForkSource> {
  const { at } = flags;
  const withSecrets = [...(flags.withSecrets ?? []), ...usefulSecrets];
  if (flags.schedulerConfig !== undefined)
    throw new Error('--scheduler-config requires --snapshot: a cluster exports its profiles');
  const query = { at, withSecrets: withSecrets.length === 0 ? undefined : withSecrets.join(',') };
  return { kind: 'export', bytes: await buffer(await client.open({ path: '/berth/v1/export', query })) };
}
