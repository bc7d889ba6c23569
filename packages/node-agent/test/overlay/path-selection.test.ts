import { expect, test } from 'vitest';
import { MtuSearch } from '../../src/overlay/mtu-search.ts';
import type { PathId } from '../../src/overlay/overlay-topology.ts';
import { tickMs } from '../../src/overlay/path-health.ts';
import { PathSelector } from '../../src/overlay/path-selector.ts';

const all: readonly PathId[] = ['wireguard', 'relay:a', 'relay:b'];

/** A selector whose probes return at once over the paths that work. */
function probing(slowdown = 1) {
  const selector = new PathSelector(undefined);
  selector.allow(all, 0);
  let [tick, probes] = [0, 0];
  return {
    probes: () => probes,
    /** Returns each change as `SECONDS PATH`, counted from the call. */
    run(seconds: number, working: readonly PathId[]): readonly string[] {
      const changes: string[] = [];
      const select = (start: number) =>
        selector.select(tick) && changes.push(`${((tick - start) * tickMs) / 1000} ${selector.current}`);
      for (const start = tick; tick < start + (seconds * 1000) / tickMs;) {
        tick += 1;
        const sent = selector.due(tick, slowdown, 0).map((path) => ({ path, sequence: ++probes }));
        for (const { path, sequence } of sent) selector.health(path)?.sent(sequence, tick, tick * tickMs);
        select(start);
        // The worst path answers first.
        for (const { path, sequence } of sent.toReversed().filter((probe) => working.includes(probe.path))) {
          selector.health(path)?.answered(sequence, tick, tick * tickMs);
          select(start);
        }
      }
      return changes;
    },
  };
}

test('a cut path is left after four probes, for a path that has answered since', () => {
  const { run } = probing();
  expect(run(20, all).at(-1)).toBe('0.25 wireguard');
  expect(run(20, ['relay:b'])).toEqual(['1.25 relay:b']);
});

test('a path that keeps failing must answer for twice as long each time', () => {
  const { run } = probing();
  run(20, all);
  const returns = [1, 2, 3].flatMap(() => {
    run(5, ['relay:a']);
    return run(20, all);
  });
  expect(returns).toEqual(['4 wireguard', '7 wireguard', '13 wireguard']);
});

test.each([0.5, 2, 13.25, 120])("a peer's agent that is stopped for %d s causes no change", (seconds) => {
  const { run } = probing();
  run(20, all);
  expect([...run(seconds, []), ...run(30, all)]).toEqual([]);
});

test('an idle peer in a large cluster gets few probes, and still fails over', () => {
  const { run, probes } = probing(10);
  run(20, all);
  const before = probes();
  run(100, all);
  expect(probes() - before).toBe(44);
  expect(run(20, ['relay:a'])).toEqual(['3.5 relay:a']);
});

test('the MTU follows the path down and up, in steps of 16 bytes', () => {
  const search = new MtuSearch(1420, undefined);
  const found = [1420, 1340, 1250, 900, 0, 1400, 1500].map((limit) => {
    search.check();
    for (let tick = 0; tick < 20; tick += 1) for (const size of search.due()) if (size <= limit) search.answered(size);
    return search.mtu;
  });
  expect(found).toEqual([1420, 1328, 1248, 768, 768, 1392, 1420]);
});
