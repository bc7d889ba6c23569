// Names, addresses and ports.
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { attempt, run } from '../../../system/support/command.ts';
import { type Application, comesTrue, evaluating, fetching, untilTrue, whether } from '../application.ts';
import { type ComparisonCase, comparisonCase, differs } from '../comparison.ts';

/** Answers a request with the client's address, and every DNS query with 127.0.0.7. */
export const echoProgram = `
require('http').createServer((request, response) => response.end(request.socket.remoteAddress)).listen(80, '0.0.0.0');
const socket = require('dgram').createSocket('udp4').bind(53);
socket.on('message', (message, peer) => {
  const question = message.subarray(0, message.indexOf(0, 12) + 5);
  question.set([129, 128, 0, 1, 0, 1, 0, 0, 0, 0], 2);
  const answer = Buffer.from([192, 12, 0, 1, 0, 1, 0, 0, 0, 1, 0, 4, 127, 0, 0, 7]);
  socket.send(Buffer.concat([question, answer]), peer.port, peer.address);
});`;

/** Whether `echoProgram` answers at a published UDP port. */
export function answersDatagrams(port: string | undefined): Promise<boolean> {
  return comesTrue(async () => {
    await using socket = createSocket('udp4');
    socket.send(Buffer.from('61620100000100000000000001610000010001', 'hex'), Number(port), '127.0.0.1');
    const [answer] = await once(socket, 'message', { signal: AbortSignal.timeout(2_000) });
    return String(answer).startsWith('ab');
  }, 10_000);
}

let subnetCount = 0;

/** Gives the application three bytes of a subnet in `NET`. A route keeps packets for it on this machine. */
export async function ownSubnet({ variables }: Pick<Application, 'variables'>): Promise<AsyncDisposable> {
  variables['NET'] = `10.213.${2 * subnetCount++}`;
  // Docker's route for the subnet is more specific.
  const route = ['unreachable', `${variables['NET']}.0/23`];
  await run('ip', ['route', 'replace', ...route]);
  return { [Symbol.asyncDispose]: async () => void (await attempt('ip', ['route', 'delete', ...route])) };
}

/** Published ports, the host, and a static address that another service uses as its name server. */
const addresses = comparisonCase({
  name: 'addresses',
  expected: {
    published_port: 'yes',
    loopback_port: 'yes',
    peer_of_request_from_host: 'gateway',
    peer_of_request_by_name: 'client',
    host_docker_internal: 'yes',
    host_docker_internal_in_hosts_file: 'yes',
    published_udp_port: 'yes',
    peer_within_declared_subnet: differs('pod-addresses', 'yes', 'no'),
    static_address: differs('pod-addresses', 'yes', 'no'),
    static_address_as_dns: 'yes',
    dns_key_replaces_upstream: 'yes',
  },
  async life(app) {
    await using _subnet = await ownSubnet(app);
    const { NET, PORT, PORT3 } = app.variables;
    app.write('echo.js', echoProgram);
    app.compose(`
services:
  server:
    <<: *tiny
    command: [node, /echo.js]
    volumes: ["./echo.js:/echo.js:ro"]
    ports: ["$PORT:80", "127.0.0.1:$PORT2:80", "$PORT3:53/udp"]
    networks: {default: {ipv4_address: $NET.53}}
  client: {<<: *tiny, extra_hosts: ["host.docker.internal:host-gateway"]}
  filtered: {<<: *tiny, dns: [$NET.53]}
networks:
  default: {ipam: {config: [{subnet: $NET.0/24}]}}`);
    await app.start();
    const client = await app.ensure('client', 'hostname -i');
    const kindOf = (peer: string | undefined) =>
      peer === client ? 'client' : peer?.replace(/^127\..*/, 'loopback').replace(/.*\.1$/, 'gateway');
    app.see('published_port', (await app.servedPage()) !== undefined);
    app.see('loopback_port', (await app.page('PORT2')) !== undefined);
    app.see('peer_of_request_from_host', kindOf(await app.page()));
    app.see('peer_of_request_by_name', kindOf(await app.run('client', fetching('server'))));
    app.see('host_docker_internal', await app.reaches('client', `host.docker.internal:${PORT}`));
    app.see('host_docker_internal_in_hosts_file', await app.succeeds('client', 'grep host.docker.internal /etc/hosts'));
    app.see('published_udp_port', await answersDatagrams(PORT3));
    app.see('peer_within_declared_subnet', client.startsWith(`${NET}.`));
    app.see('static_address', (await app.run('server', 'hostname -i')) === `${NET}.53`);
    await app.probe('filtered', {
      static_address_as_dns: whether('nslookup -type=a a.test | grep 127.0.0.7'),
      dns_key_replaces_upstream: whether(`grep -m1 nameserver /etc/resolv.conf | grep -E '127.0.0.11|${NET}.53'`),
    });
  },
});

/** The names under which services find each other. */
const names = comparisonCase({
  name: 'names',
  expected: {
    name_with_underscore: 'yes',
    container_name: 'yes',
    hostname_key: 'yes',
    alias_with_dots: 'yes',
    link_alias: 'yes',
    port_not_in_expose: 'yes',
    generated_container_name: 'yes',
    name_dot_network: 'yes',
    ping_by_name: 'yes',
    extra_hosts: '127.0.0.9',
    hosts_writable: 'yes',
    ndots: 'ndots:0',
    reverse_lookup: 'APP-web-1.APP_default',
    short_name_without_search_list: 'true',
    resolver_127_0_0_11: 'true',
    name_gives_container_address: 'yes',
    ping_across_networks: 'no',
    other_network_reachable: 'no',
    hostname_value: 'dbhost',
    default_hostname_resolves_for_peers: 'yes',
  },
  async life(app) {
    app.compose(`
services:
  my_db:
    <<: *tiny
    container_name: ${app.name}_Postgres
    hostname: dbhost
    command: [httpd, -f, -p, "5432", -h, /www]
    networks: {default: {aliases: [db.app.test]}}
  web: {<<: *web, expose: ["81"]}
  apart: {<<: *web, networks: [back]}
  client: {<<: *tiny, links: ["web:linked"], extra_hosts: ["fixed.test:127.0.0.9"]}
networks: {back: {}}`);
    await app.start();
    await app.ensure('client', fetching('web'));
    await app.ensure('apart', fetching('127.0.0.1'));
    const [web, apart] = [await app.ensure('web', 'hostname -i'), await app.ensure('apart', 'hostname -i')];
    const resolving = (setup: string) =>
      evaluating(
        `{ const r = new dns.promises.Resolver({timeout: 2000, tries: 1}); ${setup}; return (await r.resolve4("web")).length > 0; }`,
      );
    await app.probe('client', {
      name_with_underscore: whether(fetching('my_db:5432')),
      container_name: whether(fetching(`${app.name}_Postgres:5432`)),
      hostname_key: whether(fetching('dbhost:5432')),
      alias_with_dots: whether(fetching('db.app.test:5432')),
      link_alias: whether(fetching('linked')),
      port_not_in_expose: whether(fetching('web')),
      generated_container_name: whether(fetching(`${app.name}-web-1`)),
      name_dot_network: whether(fetching(`web.${app.name}_default`)),
      ping_by_name: whether('ping -c1 -W3 web'),
      extra_hosts: "awk '/fixed.test/ { print $1 }' /etc/hosts",
      hosts_writable: whether("echo '127.0.0.8 added.test' >>/etc/hosts"),
      ndots: "grep -o 'ndots:[0-9]*' /etc/resolv.conf",
      reverse_lookup: evaluating(`(await dns.promises.lookupService("${web}", 80)).hostname`),
      short_name_without_search_list: resolving(''),
      resolver_127_0_0_11: resolving('r.setServers(["127.0.0.11"])'),
      name_gives_container_address: whether(`ping -c1 -W1 web | grep -F '(${web})'`),
      ping_across_networks: whether(`ping -c1 -W2 ${apart}`),
      other_network_reachable: whether(fetching(apart)),
      default_hostname_resolves_for_peers: whether(fetching(await app.ensure('web', 'hostname'))),
    });
    await app.probe('my_db', { hostname_value: 'hostname' });
  },
});

/** Services that rely on each other: in their first instant, through a shared network, and through a shared tmpfs. */
const sharing = comparisonCase({
  name: 'sharing',
  expected: {
    starting_dependency_resolves_at_once: 'yes',
    own_name_resolves_at_once: 'yes',
    starting_service_reachable: 'yes',
    port_of_shared_network: 'yes',
    shared_network_by_name: 'yes',
    tmpfs_volume_shared: differs('tmpfs-volume', 'yes', 'no'),
    vpn_untouched_by_update_of_client: differs('shared-pod', 'yes', 'no'),
  },
  async life(app) {
    app.variables['V'] = '1';
    app.compose(`
services:
  backend: {<<: *web, healthcheck: {test: [CMD, "false"], interval: 1s, start_period: 10m}, expose: ["80"]}
  proxy:
    <<: *tiny
    depends_on: [backend]
    volumes: ["./out:/out", "memory:/memory"]
    command: [sh, -c, 'touch /memory/x; for n in backend proxy; do ping -c1 -W1 $$n 2>&1 | grep -q ^PING && echo yes || echo no; done >>/out/first; exec sleep 9999']
  vpn: {<<: *tiny, ports: ["$PORT:80"], volumes: ["./out:/out", "memory:/memory"], command: [sh, -c, 'echo >>/out/vpn; exec sleep 9999']}
  behind: {<<: *web, network_mode: "service:vpn", environment: {V: $V}}
volumes:
  memory: {driver_opts: {type: tmpfs, device: tmpfs}}`);
    await app.up({ timeoutSeconds: 15 });
    await untilTrue(() => app.lines('first').length >= 2);
    app.see('starting_dependency_resolves_at_once', app.lines('first')[0]);
    app.see('own_name_resolves_at_once', app.lines('first')[1]);
    app.see('starting_service_reachable', await app.reaches('proxy', 'backend'));
    app.see('port_of_shared_network', (await app.servedPage()) !== undefined);
    app.see('shared_network_by_name', await app.reaches('proxy', 'vpn'));
    await app.probe('vpn', { tmpfs_volume_shared: whether('test -e /memory/x') });
    app.variables['V'] = '2';
    await app.up({ timeoutSeconds: 15 });
    await app.ensure('behind', 'test $V = 2');
    await app.ensure('vpn', 'pidof sleep');
    app.see('vpn_untouched_by_update_of_client', app.lines('vpn').length === 1);
  },
});

export const networkCases: readonly ComparisonCase[] = [addresses, names, sharing];
