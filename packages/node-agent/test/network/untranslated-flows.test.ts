import { expect, test } from 'vitest';
import { endpoint, port, service } from '../../../../test/support/node-agent/network-table.ts';
import { HostCommands } from '../../src/host/host-commands.ts';
import { targetsOf } from '../../src/network/service-targets.ts';
import { dropUntranslatedFlows, servedUdpPorts } from '../../src/network/untranslated-flows.ts';

const own = '192.0.2.1';
const localNodes = [{ nodeName: 'n1', nodeIp: own, podCidr: '10.244.1.0/24', zone: '' }];

/** A host whose clients sent datagrams from port 4000 to these addresses before they had endpoints. */
class Machine extends HostCommands {
  readonly dropped: string[] = [];
  readonly #flows: readonly string[];

  constructor(...places: readonly string[]) {
    super(undefined);
    this.#flows = places.map((place) => {
      const [to, toPort] = place.split(':');
      const back = `src=${to} dst=10.9.9.9 sport=${toPort} dport=4000`;
      return `udp 17 29 src=10.9.9.9 dst=${to} sport=4000 dport=${toPort} [UNREPLIED] ${back} mark=0 use=1`;
    });
  }

  override async run(program: string, args: readonly string[]): Promise<string> {
    if (program === 'ip') return JSON.stringify([{ ifname: 'eth0', addr_info: [{ local: own, prefixlen: 24 }] }]);
    if (args[0] === '-L') return this.#flows.join('\n');
    if (args[0] !== '-D') throw new Error('conntrack v1.4.6: unknown option');
    this.dropped.push(`${args[args.indexOf('-d') + 1]}:${args.at(-1)}`);
    return '';
  }
}

test('flows that predate the endpoints of a service are dropped at each of its addresses', async () => {
  const dns = port([endpoint('10.244.1.2')], { protocol: 'UDP', port: 53, nodePort: 30_053, balancerIps: [own] });
  const answers = [`10.96.0.10:53`, `198.51.100.7:53`, `${own}:53`, `${own}:30053`];
  const others = ['10.96.0.10:54', '203.0.113.1:30053'];
  const machine = new Machine(...answers, ...others);
  const places = servedUdpPorts(targetsOf(service([dns], { externalIps: ['198.51.100.7'] }), localNodes));
  await dropUntranslatedFlows(machine, [], places);
  expect(machine.dropped).toEqual(answers);
  await dropUntranslatedFlows(machine, places, places);
  expect(machine.dropped).toEqual(answers);
});
