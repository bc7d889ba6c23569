import type { Pod } from '@berth/api';
import type { Dice } from '@berth/testing';
import type { agentV1 } from '@berth/wire';
import { nothingMeasured } from '../../src/network/endpoint-choice.ts';
import { serviceTableName } from '../../src/network/interface-names.ts';
import { ChangingTable, endpoint, port, service, stackService } from '../support/network-table.ts';
import type { ModelledHost } from './modelled-host.ts';

const zones = ['a', 'b', 'c'];
export const nodes: readonly agentV1.NodeRoute[] = [0, 1, 2, 3, 4, 5].map((at) => ({
  nodeName: `n${at}`,
  nodeIp: `192.0.2.${at + 1}`,
  podCidr: `10.244.${at}.0/24`,
  zone: zones[at % 3] ?? '',
}));
const serviceNames = ['s0', 's1', 's2', 's3', 's4', 's5'];
export const podIps: readonly string[] = nodes.flatMap((_, at) => [`10.244.${at}.1`, `10.244.${at}.2`]);
const poolIp = '198.51.100.1';
export const dnsNames: readonly string[] = [
  ...['', 'svc.', 'default.svc.', 'other.svc.'],
  ...[...serviceNames, 'alias'].flatMap((name) =>
    ['', 'h0.', 'h1.', '_tcp.', '_http._tcp.', '_http._udp.', '10-244-1-2.'].map((own) => `${own}${name}.default.svc.`),
  ),
].map((name) => `${name}cluster.local.`);

const oneOf = <T>(roll: Dice, choices: readonly T[]): T => choices[roll(choices.length)] as T;
const someOf = <T>(roll: Dice, choices: readonly T[]): T[] => choices.filter(() => roll(4) === 0);

function randomEndpoint(roll: Dice, hasHints: boolean): agentV1.Endpoint {
  const at = roll(podIps.length);
  const { nodeName = '', zone = '' } = nodes[at >> 1] ?? {};
  return endpoint(roll(10) === 0 ? oneOf(roll, ['127.0.0.1', '203.0.113.1']) : (podIps[at] as string), {
    ...{
      nodeName,
      zone,
      port: oneOf(roll, [53, 8080, 8080, 8080, 8080, 8080, 8080]),
      ready: roll(5) > 0,
      terminating: roll(8) === 0,
    },
    hostname: roll(10) === 0 ? oneOf(roll, ['h0', 'h1']) : '',
    ...(hasHints && { forZones: [zone] }),
    ...(roll(10) === 0 && { group: 'web', share: oneOf(roll, [0, 20, undefined]) }),
  });
}

function randomService(roll: Dice): agentV1.ServiceEntry {
  const at = roll(serviceNames.length);
  const ports = oneOf(roll, [['TCP'], ['UDP'], ['TCP', 'UDP']]).map((protocol) => {
    const endpoints = Array.from({ length: roll(7) }, () => randomEndpoint(roll, at % 2 === 0));
    return port(endpoints, {
      // No program of the machine that runs the test uses these ports.
      ...{ protocol, port: oneOf(roll, [4, 4, 6]), nodePort: oneOf(roll, [0, 0, 0, 6, 8]) },
      balancerIps: someOf(roll, [poolIp, '192.0.2.1']),
      ...(roll(4) === 0 && { onNodes: oneOf(roll, ['all', 'private']) }),
    });
  });
  const { stack } = stackService(serviceNames[at] as string, [], { addresses: someOf(roll, podIps) });
  return service(ports, {
    ...(at < 3 && { stack }),
    name: serviceNames[at] as string,
    clusterIp:
      roll(3) === 0 ? '' : oneOf(roll, [`10.96.0.${at + 1}`, `10.96.0.${at + 1}`, '10.96.0.1', '10.97.0.1', 'invalid']),
    affinitySeconds: roll(5) === 0 ? 60 : 0,
    internalTrafficPolicy: roll(5) === 0 ? 'Local' : 'Cluster',
    externalTrafficPolicy: roll(4) === 0 ? 'Local' : 'Cluster',
    externalIps: roll(2) === 0 ? [] : someOf(roll, [poolIp, '192.0.2.2', '192.0.2.3', '10.97.0.1']),
    createdAtMs: roll(3),
    publishNotReadyAddresses: roll(4) === 0,
    ...(roll(5) === 0 && { aliases: oneOf(roll, ['alias', 'alias,h0.s1', 's2']) }),
  });
}

/** Changes everything that the rules of a host depend on. */
export class RandomChanges {
  readonly table: ChangingTable = Object.assign(new ChangingTable(), { routes: nodes });
  poolAddresses: ReadonlySet<string> = new Set();
  readonly #roll: Dice;
  readonly #host: ModelledHost;

  constructor(roll: Dice, host: ModelledHost) {
    this.#roll = roll;
    this.#host = host;
  }

  /** Makes up to three changes, each while the previous one is being applied, and waits for the kernel. */
  async next(): Promise<void> {
    for (let left = this.#roll(3); left >= 0; left--) await oneOf(this.#roll, this.#steps())();
    await this.#host.apply(this.table.change());
  }

  #steps(): readonly (() => unknown)[] {
    const [roll, host, table] = [this.#roll, this.#host, this.table];
    const changeEndpoints = (): void => {
      const known = table.services.get(`default/${oneOf(roll, serviceNames)}`) ?? randomService(roll);
      const ports = known.ports.map((each) => ({
        ...each,
        endpoints: [randomEndpoint(roll, true), ...each.endpoints].filter(() => roll(4) > 0),
      }));
      host.offer(table.change({ ...known, ports }));
    };
    return [
      changeEndpoints,
      changeEndpoints,
      () => host.offer(table.change(randomService(roll), randomService(roll))),
      () => host.offer(table.change(`default/${oneOf(roll, serviceNames)}`)),
      () =>
        host.offer({
          ...table.change(`default/${oneOf(roll, serviceNames)}`, randomService(roll)),
          changed: undefined,
        }),
      () => {
        const podCidr = oneOf(roll, ['10.244.0.0/22', '10.244.1.128/25', '10.244.9.0/24', '10.0.0.0/8']);
        const place = { zone: oneOf(roll, zones), region: `r${roll(2)}` };
        const changes = [{}, {}, { podCidr }, place, { isExcluded: true }, { publicIp: '203.0.113.9' }];
        table.routes = nodes.filter(() => roll(8) > 0).map((node) => ({ ...node, ...oneOf(roll, changes) }));
      },
      () =>
        host.reach.measured({
          ...nothingMeasured,
          unreachableNodes: new Set(someOf(roll, nodes).map(({ nodeName }) => nodeName)),
          zoneRoundTripsMs: new Map(roll(2) === 0 ? [] : zones.map((zone) => [zone, roll(50)])),
        }),
      () => {
        const [podIP, conditions] = [oneOf(roll, podIps), [{ type: 'Ready', status: oneOf(roll, ['True', 'False']) }]];
        const phase = oneOf(roll, ['Pending', 'Running'] as const);
        host.reach.podChanged({ metadata: { uid: podIP }, spec: {} } as Pod, { podIP, phase, conditions });
      },
      () => {
        host.ownAddresses = nodes.slice(0, 1 + roll(2)).map(({ nodeIp }) => nodeIp);
        return host.network.verify(new Set(roll(4) === 0 ? [] : [serviceTableName('c')]), new Set(['routing']));
      },
      () => {
        this.poolAddresses = new Set(roll(2) === 0 ? [poolIp] : []);
        host.network.servePoolAddresses(this.poolAddresses);
      },
    ];
  }
}
