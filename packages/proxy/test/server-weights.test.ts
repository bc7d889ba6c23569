import type { ProxyEndpoint } from '@berth/api/ingress';
import { expect, test } from 'vitest';
import { plannedServers, weightOf } from '../src/backend-servers.ts';
import { type ProxyPlan, type StatRow, serverCommands } from '../src/index.ts';

interface Split {
  readonly stable: number;
  readonly canary: number;
  readonly share: number;
}

function serversOf({ canary, share, stable }: Split) {
  const pods = (name: string, length: number, more: object = {}): ProxyEndpoint[] =>
    Array.from({ length }, (_, at) => ({
      family: 'IPv4',
      address: '10.0.0.1',
      port: 80,
      pod: `${name}${at}`,
      revision: name,
      ...more,
    }));
  const parts = [
    { fraction: share / 100, preferred: pods('canary', canary, { share }), fallback: [] },
    { fraction: 1 - share / 100, preferred: pods('stable', stable), fallback: [] },
  ].filter(({ fraction }) => fraction > 0);
  const preferred = parts.flatMap((part) => part.preferred);
  return plannedServers({ preferred, fallback: [], ...(share > 0 && { parts }) }, { hasTiers: true });
}

function shareOf(weights: ReadonlyMap<string, number>): number {
  const sum = (prefix: string) =>
    [...weights].reduce((total, [name, weight]) => total + (name.startsWith(prefix) ? weight : 0), 0);
  return (100 * sum('canary')) / sum('');
}

const splits = [1, 2, 7].flatMap((stable) =>
  [1, 6].flatMap((canary) => [0, 1, 5, 50, 100].map((share) => ({ stable, canary, share }))),
);

test('between any two splits, no single command empties the backend or gives the canary more than its share', () => {
  for (const [from, to] of splits.flatMap((first) => splits.map((second) => [first, second] as const))) {
    const weights = new Map([...serversOf(from)].map(([name, server]) => [name, weightOf(server, undefined)]));
    const rows = [...weights].map(
      ([server, weight]) => ({ backend: 'b', server, weight, isDisabled: false }) as StatRow,
    );
    const planned = {
      service: { namespace: 'shop', name: 'web', port: 80 },
      serverOptions: '',
      servers: serversOf(to),
    };
    const plan: Pick<ProxyPlan, 'backends'> = { backends: new Map([['b', planned]]) };
    const title = JSON.stringify([from, to]);
    for (const command of serverCommands(plan as ProxyPlan, rows)) {
      const [verb, , id = '', ...rest] = command.trim().split(' ');
      if (verb !== 'enable')
        weights.set(id.slice(2), verb === 'disable' ? 0 : Number(/^\d+$/.exec(rest.at(-1) ?? '') ?? 1));
      expect(shareOf(weights), `${title} ${command}`).toBeLessThanOrEqual(Math.max(from.share, to.share));
    }
    expect(shareOf(weights), title).toBeCloseTo(to.share, 1);
  }
});
