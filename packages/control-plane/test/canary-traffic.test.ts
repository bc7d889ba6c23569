import { type Deployment, resources, zoneLabel } from '@berth/api';
import { proxySection, type RevisionReading } from '@berth/api/ingress';
import { canaryWeight, rolloutStatusOf } from '@berth/api/rollout';
import { expect, test } from 'vitest';
import { RunningWorkloads } from '../../../test/support/controllers/running-workloads.ts';
import { NodeReports } from '../src/sections/node-reports.ts';
import { RevisionTrafficLog } from '../src/usage/revision-traffic.ts';

interface Load {
  readonly perSecond: number;
  readonly errorRate?: number;
  /** The canary's own response time. The stable pods need 10 ms. */
  readonly canaryMs?: number;
}

/** The proxy is in the zone `near`, with most stable pods. The canary is 300 ms away. */
function startCanary(steps: string) {
  const running = new RunningWorkloads('Deployment');
  const { cluster } = running;
  const clock = { wallMs: () => cluster.now.wallMs, monotonicMs: () => cluster.now.monotonicMs };
  const reports = new NodeReports({ clock });
  let log = new RevisionTrafficLog(reports, clock);
  Object.assign(cluster, { revisionTraffic: (key: string) => log.of(key) });
  cluster.edit('nodes', 'n1', ({ metadata }) => ({ metadata: { ...metadata, labels: { [zoneLabel]: 'near' } } }));
  running.create('web', { annotations: { 'berth.dev/canary': steps, 'berth.dev/auto-rollback': '5s' } });
  running.release('web', 'v2');
  const status = () =>
    rolloutStatusOf(
      cluster.of(resources.deployments).get('default/web') as Deployment,
      cluster.of(resources.replicaSets).list(),
    );
  let revisions: RevisionReading[] = [];
  /** As an agent does, reports the readings of the last 30 s every 5 s. */
  const send = (seconds: number, { perSecond, errorRate = 0, canaryMs = 10 }: Load): void => {
    for (let passed = 0; passed < seconds; passed += 5) {
      const { canary, replicaSet } = status();
      const fresh = (5 * perSecond * (canaryWeight(replicaSet) ?? 0)) / 100;
      const far = Math.round((5 * perSecond - fresh) / 5);
      const row = (revision = '', zone = '', requests = 0, eachMs = 0, errors = 0) => ({
        id: clock.wallMs(),
        namespace: 'default',
        revision,
        zone,
        requests,
        errors,
        responseMs: requests * eachMs,
      });
      running.pass(5);
      revisions = [
        ...revisions.slice(-15),
        row(replicaSet?.metadata.name, 'far', fresh, 300 + canaryMs, fresh * errorRate),
        row(canary?.state.stable, 'far', far, 310),
        row(canary?.state.stable, 'near', 5 * perSecond - fresh - far, 10),
      ];
      reports.put({ nodeName: 'n1', section: proxySection.name, json: JSON.stringify({ traffic: [], revisions }) });
    }
  };
  const changeLeader = (): void => {
    log = new RevisionTrafficLog(reports, clock);
    running.loops.restart();
  };
  return { cluster, status, send, changeLeader };
}

const idle = { perSecond: 0 };

test('each request of a step counts once, also across a change of the leader, and distance is not slowness', () => {
  const { changeLeader, send, status } = startCanary('5%:manual');
  send(15, idle);
  send(60, { perSecond: 20 });
  expect(status().message).toContain('too little traffic between the same zones to judge latency');
  send(15, idle);
  changeLeader();
  send(60, { perSecond: 20 });
  send(15, idle);
  expect(status()).toMatchObject({
    phase: 'manual',
    canary: { shortage: undefined, revisions: [{ requests: 120 }, { requests: 2_280 }] },
  });
});

test('a slow canary is found although no report has enough requests', () => {
  const { send, status } = startCanary('5%:10m');
  send(130, { perSecond: 20, canaryMs: 1_000 });
  expect(status().message).toMatch(/^RequestLatency: .* took 1300 ms .* old ones 310 ms/);
});

test.each(['5%:manual', '0%:1s, 100%:10m'])(
  'at 100 requests per second, a canary at %s that returns 500 loses its traffic within 10 s',
  (steps) => {
    const { send, status } = startCanary(steps);
    send(20, idle);
    expect(canaryWeight(status().replicaSet)).toBeGreaterThan(0);
    send(10, { perSecond: 100, errorRate: 1 });
    expect([canaryWeight(status().replicaSet), status().message]).toEqual([0, expect.stringMatching(/^RequestErrors/)]);
  },
);

test('at 100%, the earlier requests of the stable revision are the baseline', () => {
  const { send, status } = startCanary('0%:30s, 100%:10m');
  send(90, { perSecond: 20, errorRate: 0.2 });
  expect(status().message).toMatch(/^RequestErrors/);
});
