import { failoverFromAnnotation, localVolumeLocation, resources } from '@berth/api';
import { isPodReady, needsProtection, type SurvivalOutcome } from '@berth/api/health';
import { copyStateOf } from '@berth/api/volume-copy';
import { randomCases } from '@berth/testing';
import { VirtualWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { stateOf } from '../../../test/support/fork/forked-state.ts';
import { machinesOf, setPower } from '../../fork/src/fork/machines.ts';
import type { Fork } from '../../fork/src/forks.ts';
import { copyFor, deployedShop, patch, started, statementOf } from './surviving-stacks.ts';

type Pick = <T>(...choices: readonly T[]) => T;

const { persistentVolumeClaims, persistentVolumes, pods } = resources;

function randomFile(pick: Pick, nodes: readonly string[]): object {
  const manual = { 'berth.dev/standby-interval': pick('30s', '1m', '5m'), 'berth.dev/standby-pause': '5s' };
  const automatic = { ...manual, 'berth.dev/failover-after': '1m' };
  const usual = pick<object>({}, manual, manual, automatic);
  const volumes = { one: { labels: usual }, two: { labels: pick(usual, usual, usual, manual, {}) } };
  const names = ['db', 'web', 'worker'].slice(0, pick(1, 2, 3, 3));
  const services = names.map((name, index) => {
    const mounts = pick([], [], [], [], ['one:/one'], ['one:/one'], ['two:/two'], ['one:/one', 'two:/two']);
    const directories = pick(...Array.from({ length: 11 }, () => []), [`/srv/${name}:/files`]);
    const constraints = pick(
      [],
      [],
      [],
      [],
      [`node.hostname != ${pick(...nodes)}`],
      [`node.hostname == ${pick(...nodes)}`],
    );
    const deploy = {
      replicas: mounts.length + directories.length > 0 ? 1 : pick(1, 1, 2, 3),
      placement: { constraints },
      resources: { reservations: { cpus: pick('0.1', '0.1', '0.1', '2.5') } },
    };
    const depends_on = index === 0 ? [] : pick([], [names[index - 1]]);
    return [name, { image: `${name}:1`, volumes: [...mounts, ...directories], deploy, depends_on }];
  });
  return { services: Object.fromEntries(services), volumes };
}

function servingServices({ core }: Fork, lost?: string): readonly string[] {
  const ready = core.cache.of(pods).list('shop').filter(isPodReady);
  return ready.flatMap(({ metadata, spec }) =>
    spec.nodeName === lost ? [] : (metadata.labels?.['berth.dev/service'] ?? []),
  );
}

/** Switches the machine off, waits, and then asks for every failover. */
async function simulatedLoss(fork: Fork, node: string): Promise<{ outcome: SurvivalOutcome; lostSeconds: number }> {
  const { cache } = fork.core;
  const before = servingServices(fork);
  const isUp = (): boolean => before.every((name) => servingServices(fork, node).includes(name));
  const volumesThere = () =>
    cache
      .of(persistentVolumes)
      .list()
      .filter((each) => localVolumeLocation(each)?.nodeName === node);
  const copyTimes = volumesThere().map((volume) => copyStateOf(volume).standby?.complete?.asOfMs);
  const lostSeconds = Math.max(0, ...copyTimes.map((asOfMs = 0) => (fork.world.clock.wallMs() - asOfMs) / 1_000));
  const end = (outcome: SurvivalOutcome) => ({ outcome, lostSeconds });
  const hasDirectory = cache
    .of(pods)
    .by('node', node)
    .some(({ spec }) => spec.volumes?.some(({ hostPath }) => hostPath));
  const keepsServing = isUp() && copyTimes.length === 0;
  const machine = machinesOf(fork, { kind: 'zone', name: node });
  setPower(fork, machine, 'off');
  await fork.world.runFor(100_000);
  if (hasDirectory || copyTimes.includes(undefined)) return end('NeedsBackup');
  if (fork.servers.leader === undefined) {
    // Modelled nodes have no watchdog. A real one stops the pods of a volume with automatic failover.
    const isFenced = cache
      .of(persistentVolumes)
      .list()
      .some((each) => copyStateOf(each).standby?.fence?.isConfirmed);
    return end(keepsServing && !isFenced ? 'Serves' : 'StaysDown');
  }
  if (isUp() && volumesThere().length === 0) return end(keepsServing ? 'Serves' : 'Returns');
  const metadata = { annotations: { [failoverFromAnnotation]: node } };
  for (const { spec } of volumesThere())
    await patch(fork, persistentVolumeClaims, `shop/${spec?.claimRef?.name}`, { metadata });
  await fork.world.runFor(60_000);
  return end(isUp() && volumesThere().length === 0 ? 'NeedsFailover' : 'StaysDown');
}

const seeds = Array.from({ length: randomCases(200) }, (_, index) => index + 1);

test.each(seeds)('the stated survival agrees with the simulated loss of each machine, seed %i', async (seed) => {
  const { random } = new VirtualWorld({ seed });
  const pick: Pick = (...choices) => choices[Number.parseInt(random.uuid().slice(0, 8), 16) % choices.length] as never;
  const nodes = Array.from({ length: pick(1, 2, 3, 3, 3, 3, 3, 3, 4) }, (_, index) => `node-${index + 1}`);
  const file = randomFile(pick, nodes);
  // A stack that was deployed before the other machines were added is all on the first.
  await using shop = await deployedShop(file, nodes.length, pick([], nodes.slice(1)));
  await copyFor(shop, pick(10, 20, 50));
  await patch(shop, resources.nodes, pick(...nodes), { spec: { unschedulable: pick(false, false, false, true) } });
  const state = await stateOf(shop);
  for (const node of nodes) {
    await using fork = await started(state);
    const survival = await statementOf(fork, node);
    const { lossSeconds, outcome = 'Serves', reason } = survival?.losses[0] ?? {};
    const simulated = await simulatedLoss(fork, node);
    const context = `${node}: ${reason}; ${survival?.notes}; ${JSON.stringify(file)}`;
    expect(outcome, context).toBe(simulated.outcome);
    if (outcome === 'Returns' || outcome === 'NeedsFailover')
      expect(lossSeconds ?? 0, context).toBeGreaterThanOrEqual(simulated.lostSeconds);
  }
});

test.each([
  [{}, true],
  [{ 'berth.dev/standby-interval': '1m' }, false],
])('before the first copy of a volume with the labels %j, protection is advised: %s', async (labels, isAdvised) => {
  const file = { services: { db: { image: 'db:1', volumes: ['one:/one'] } }, volumes: { one: { labels } } };
  await using shop = await deployedShop(file);
  const survival = await statementOf(shop, shop.core.cache.of(pods).list('shop')[0]?.spec.nodeName ?? '');
  expect([survival?.losses[0]?.outcome, survival && needsProtection(survival)]).toEqual(['NeedsBackup', isAdvised]);
});
