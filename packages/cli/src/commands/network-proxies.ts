import { checkCidr } from '@berth/api';
import { defaultEntranceName, type Entrance } from '@berth/api/ingress';
import { found } from '@berth/client';
import type { ApiClient } from '../client/api-client.ts';
import type { Terminal } from '../terminal/terminal.ts';

const entrances = '/apis/berth.dev/v1/entrances';
const path = `${entrances}/${defaultEntranceName}`;

/** `berth network trusted-proxies`: replaces the list of the default Entrance if ranges are given, and prints it. */
export async function trustedProxies(client: ApiClient, terminal: Terminal, args: readonly string[]): Promise<number> {
  const ranges = rangesOf(args);
  const entrance = await changedEntrance(
    client,
    args.length > 0 ? { trustedProxies: ranges } : undefined,
    ranges.length > 0,
  );
  const stored = entrance?.spec?.trustedProxies ?? [];
  for (const line of stored.length > 0 ? stored : ['none']) terminal.line(line);
  return 0;
}

/** `berth network request-log`: changes the given settings, and prints all. */
export async function requestLogSettings(
  client: ApiClient,
  terminal: Terminal,
  { clients, state }: { readonly state?: 'on' | 'off' | undefined; readonly clients?: 'full' | 'short' },
): Promise<number> {
  const current = (await found<Entrance>(client, path))?.spec?.requestLog;
  const disabled = state === undefined ? current?.disabled === true : state === 'off';
  const shortenClients = clients === undefined ? current?.shortenClients === true : clients === 'short';
  // The defaults remove the field, so they need no Entrance.
  const requestLog = disabled || shortenClients ? { disabled, shortenClients } : null;
  if ((state ?? clients) !== undefined) await changedEntrance(client, { requestLog }, requestLog !== null);
  terminal.line(`request log: ${disabled ? 'off' : 'on'}`);
  terminal.line(`client addresses: ${shortenClients ? 'short' : 'full'}`);
  if (state === 'off' || clients === 'short') terminal.line('Earlier records stay until they are seven days old.');
  return 0;
}

/** Applies the change to the default Entrance. A missing one is created only if the change `isNeeded`. */
async function changedEntrance(
  client: ApiClient,
  spec: object | undefined,
  isNeeded: boolean,
): Promise<Entrance | undefined> {
  const entrance = await found<Entrance>(client, path);
  if (spec === undefined || (entrance === undefined && !isNeeded)) return entrance;
  return await client.json(
    entrance === undefined
      ? { method: 'POST', path: entrances, body: { metadata: { name: defaultEntranceName }, spec } }
      : { method: 'PATCH', path, contentType: 'application/merge-patch+json', body: { spec } },
  );
}

/** The arguments often come from a file, with its byte order mark and line ends. */
function rangesOf(args: readonly string[]): readonly string[] {
  if (args.length === 0 || args.join() === 'none') return [];
  const words = args.join(' ').match(/[^\s,]+/g) ?? [''];
  const wrong = words.find((word) => checkCidr(word) !== undefined);
  if (wrong !== undefined)
    throw new Error(
      `expected address ranges such as 198.51.100.0/24 or 2001:db8::/32, or none, got ${JSON.stringify(wrong)}`,
    );
  return [...new Set(words)];
}
