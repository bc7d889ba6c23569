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
  let entrance = await found<Entrance>(client, path);
  if (args.length > 0) {
    const spec = { trustedProxies: ranges };
    if (entrance !== undefined)
      entrance = await client.json({
        method: 'PATCH',
        path,
        contentType: 'application/merge-patch+json',
        body: { spec },
      });
    else if (ranges.length > 0)
      entrance = await client.json({
        method: 'POST',
        path: entrances,
        body: { metadata: { name: defaultEntranceName }, spec },
      });
  }
  const stored = entrance?.spec?.trustedProxies ?? [];
  for (const line of stored.length > 0 ? stored : ['none']) terminal.line(line);
  return 0;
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
