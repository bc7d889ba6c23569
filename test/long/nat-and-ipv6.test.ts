// Requires: root, docker, dockerd, busybox, ip, nft, iptables, conntrack, haproxy, kubectl, curl, openssl

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { eventually, temporaryDirectory } from '@berth/testing';
import { afterAll, beforeAll, beforeEach, expect, onTestFailed, test } from 'vitest';
import { PrivateNetwork } from '../../packages/node-agent/test/support/private-network.ts';
import { root } from '../system/support/command.ts';
import { ensureTestImages, exitingOnSigterm, image } from '../system/support/test-image.ts';

// Server N has the address 10.0.N.2, to which the router translates 198.51.100.N. No server reaches its own public
// address, and the node reaches no private one. s1 is known to the node only from --server, s2 is behind a port
// forward, and s3 advertises its public address.
const nat = `table ip cloud {
  chain edge { type filter hook prerouting priority -300; iifname "to-home" ip daddr 10.0.0.0/16 drop; }
  chain public {
    type nat hook prerouting priority -100;
    iifname != "to-s1" ip daddr 198.51.100.1 dnat to 10.0.1.2
    iifname != "to-s2" ip daddr 198.51.100.2 tcp dport 1443 dnat to 10.0.2.2:6443
    iifname != "to-s2" ip daddr 198.51.100.2 tcp dport 1444 dnat to 10.0.2.2:6444
    iifname != "to-s3" ip daddr 198.51.100.3 dnat to 10.0.3.2
  }
  chain leave { type nat hook postrouting priority 100; ip saddr 10.0.3.2 snat to 198.51.100.3; }
}`;
const urls = ['198.51.100.1:6443', '198.51.100.2:1443', '198.51.100.3:6443'].map((address) => `https://${address}`);
const berth = `${root}berth`;
const stack = new AsyncDisposableStack();
const network = stack.use(new PrivateNetwork());
const logs: Record<string, string> = {};
const stops: Record<string, () => Promise<unknown>> = {};
let directory: string;

function start(host: string, name: string, command: string): void {
  const child = spawn('nsenter', [...network.enter(host), 'sh', '-c', `exec ${command} 2>&1`], { cwd: directory });
  logs[name] = '';
  child.stdout.on('data', (chunk) => {
    logs[name] += chunk;
  });
  const exited = once(child, 'exit');
  const stop = async () => {
    child.kill();
    await exited;
  };
  stops[name] = stop;
  stack.defer(stop);
}

const on = (host: string, script: string) =>
  network.shell(host, `cd ${directory}; export KUBECONFIG=public.kubeconfig NO_PROXY='*' no_proxy='*'; ${script}`);
const home = (script: string) => on('home', script);
const startAgent = () =>
  start(
    'home',
    'agent',
    `${berth} agent --name home --data-dir agent --kubelet-dir kubelet --container-log-dir off --spare-sandboxes 0 \
    --engine-socket ${directory}/docker.sock --image-gc-high-threshold 100 --node-ip 192.0.2.7,2001:db8::7 --server ${urls[0]} --token-file agent.token`,
  );
const cleanUp = () => home(`${berth} cleanup --name home --data-dir ${directory}/agent`);
const sessions = () =>
  [...(logs['agent'] ?? '').matchAll(/"address":"198\.51\.100\.(\d):.*session opened/g)].map(([, n]) => Number(n));

async function startServers(): Promise<void> {
  const server = (name: string, flags: string) =>
    start(name, name, `${berth} server --name ${name} --data-dir ${directory}/${name} ${flags}`);
  server('s1', '--advertise-address 10.0.1.2 --tls-san 198.51.100.1');
  const tokens = `for role in server agent; do ${berth} token create --role $role >$role.token; done`;
  await eventually(() => home(`sed s/10.0.1.2/198.51.100.1/ s1/admin.kubeconfig >public.kubeconfig; ${tokens}`), 500);
  const join = `--join ${urls[0]} --token-file server.token`;
  server('s2', `${join} --advertise-address 10.0.2.2 --public-address 198.51.100.2:1443 --public-gateway-port 1444`);
  server('s3', `${join} --advertise-address 198.51.100.3`);
}

beforeAll(async () => {
  directory = stack.use(await temporaryDirectory('nat')).path;
  await network.add('router', 's1', 's2', 's3', 'home', 'client');
  for (const n of [1, 2, 3]) {
    await network.link(['router', `10.0.${n}.1/24`], [`s${n}`, `10.0.${n}.2/24`]);
    await on(`s${n}`, `ip route add default via 10.0.${n}.1`);
  }
  await network.link(['router', '192.0.2.1/24', '2001:db8::1/64'], ['home', '192.0.2.7/24', '2001:db8::7/64']);
  await network.link(['router', '2001:db8:a::1/64'], ['client', '2001:db8:a::2/64']);
  await on(
    'router',
    `echo 1 | tee /proc/sys/net/ipv4/ip_forward /proc/sys/net/ipv6/conf/all/forwarding; echo '${nat}' >nat; nft -f ./nat`,
  );
  await on('client', 'ip route add ::/0 via 2001:db8:a::1');
  await home(`ip route add default via 192.0.2.1; ip route add ::/0 via 2001:db8::1; ip6tables -P FORWARD DROP
    echo {} >docker.json; printf 'version = 2\ndisabled_plugins = ["io.containerd.grpc.v1.cri"]\n' >containerd.toml`);
  await startServers();
  // The engine must share the agent's network namespace.
  stack.defer(async () => void (await home('umount exec/netns/default || true')));
  start(
    'home',
    'containerd',
    'containerd -c containerd.toml --root $PWD/c-root --state $PWD/c-state --address $PWD/c.sock',
  );
  start(
    'home',
    'dockerd',
    `dockerd --config-file docker.json --containerd $PWD/c.sock --data-root $PWD/docker --exec-root $PWD/exec \
    --pidfile $PWD/docker.pid --host unix://$PWD/docker.sock --bridge none --ip-forward=false --iptables=false --storage-driver vfs`,
  );
  await ensureTestImages();
  await eventually(() => home(`docker save ${image} | docker --host unix://$PWD/docker.sock load`), 500);
  stack.defer(async () => void (await cleanUp()));
  startAgent();
});
beforeEach(() => onTestFailed(() => void process.stderr.write(`${logs['agent']?.slice(-6000)}\n`)));
afterAll(() => stack.disposeAsync());

test('servers behind NAT form a cluster, and a node outside becomes Ready with both addresses', async () => {
  await expect.poll(async () => (await home(`${berth} member list`)).match(/^s\d .*(voter|leader)/gm)).toHaveLength(3);
  await expect.poll(() => home('kubectl get node home -o wide')).toMatch(/ Ready .* 192\.0\.2\.7 /);
  expect(await home("kubectl get node home -o 'jsonpath={.status.addresses[*].address}'")).toBe(
    '192.0.2.7 2001:db8::7 home',
  );
  expect(await home(`${berth} recover`)).toMatch(/^s2 .* \d+ +\//m);
  const checks = await home(
    `${berth} agent install --check --name home --node-ip 192.0.2.7,2001:db8::8 --server ${urls[1]} --token-file agent.token 2>&1 || true`,
  );
  expect(checks).toContain('the port is open at 198.51.100.2:1444');
  expect(checks).toContain('2001:db8::8, but no interface');
  // The manual's remedy for a router that does not return a server's own connections.
  expect(
    await on('s3', `ip address add 198.51.100.3/32 dev lo; KUBECONFIG=s3/admin.kubeconfig ${berth} get nodes`),
  ).toContain('home');
});

test('exec and logs work through every server, and a pod reaches every server through the kubernetes Service', async () => {
  const script = String.raw`mkdir -p /tmp/cgi-bin; printf '#!/bin/sh\necho; env' >/tmp/cgi-bin/env; busybox chmod +x /tmp/cgi-bin/env; echo up; httpd -f -p 8080 -h /tmp & wait`;
  const containers = [{ name: 'web', image, command: exitingOnSigterm(script) }];
  const pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'web', labels: { app: 'web' } },
    spec: { containers },
  };
  await home(
    `kubectl create -f - <<'END'\n${JSON.stringify(pod)}\nEND\nkubectl wait --for condition=Ready pod/web --timeout 100s`,
  );
  for (const url of urls)
    expect(await home(`kubectl -s ${url} exec web -- echo in; kubectl -s ${url} logs web`)).toBe('in\nup');
  const inPod =
    "nsenter -n -t $(docker -H unix://$PWD/docker.sock inspect -f '{{.State.Pid}}' $(docker -H unix://$PWD/docker.sock ps -lq))";
  const requests = 'for n in $(seq 40); do curl -fsS -m 10 --cacert s1/pki/ca.crt https://10.96.0.1/berth/v1/ca; done';
  await expect.poll(async () => new Set((await home(`${inPod} sh -ec '${requests}'`)).match(/"s\d"/g)).size).toBe(3);
});

test('an IPv6-only client gets HTTPS from an Ingress within its allow-list, and pods have no IPv6', async () => {
  await home(`openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=web.test -addext subjectAltName=DNS:web.test -keyout key -out crt
    kubectl create secret tls web --key key --cert crt; kubectl expose pod web --port 8080
    kubectl create ingress web --rule 'web.test/*=web:8080,tls=web'`);
  const get = () =>
    on(
      'client',
      "curl -si -m 3 --cacert crt --resolve 'web.test:443:[2001:db8::7]' https://web.test/cgi-bin/env || echo silent",
    );
  const allow = (ranges: string) =>
    home(`kubectl annotate --overwrite ingress web nginx.ingress.kubernetes.io/allowlist-source-range=${ranges}`);
  const restrict = (range: string) =>
    home(`kubectl -n kube-system patch service berth-ingress -p '{"spec":{"loadBalancerSourceRanges":["${range}"]}}'`);
  await expect.poll(get).toContain('X_FORWARDED_FOR=2001:db8:a::2');
  await expect.poll(() => home('kubectl get ingress web')).toContain('192.0.2.7,2001:db8::7');
  await allow('0.0.0.0/0');
  await expect.poll(get).toContain(' 403');
  await restrict('0.0.0.0/0');
  await expect.poll(get).toBe('silent');
  await allow('2001:db8:a::/64');
  await restrict('2001:db8:a::/64');
  await expect.poll(get).toContain(' 200');
  expect(await home('kubectl exec web -- cat /proc/net/if_inet6')).not.toContain('eth');
  await stops['agent']?.();
  expect(await get()).toContain(' 200');
  startAgent();
});

test('a restarted agent fails over without trying a private address, and names the addresses of an outage', async () => {
  await expect.poll(sessions).not.toEqual([]);
  const first = sessions().at(-1);
  await stops[`s${first}`]?.();
  await expect.poll(() => sessions().at(-1)).not.toBe(first);
  expect(logs['agent']).not.toMatch(/"server":"10\.0\./);
  for (const name of ['s1', 's2', 's3']) await stops[name]?.();
  // Only the first failure of a session is logged, and the server may still have been shutting down then.
  await expect.poll(() => logs['agent']).toMatch(/"server":"198\.51\.100\.2:1444".*cannot open a session/);
  await expect.poll(() => logs['agent']).toContain('198.51.100.2:1444: connect ECONNREFUSED');
  await expect.poll(() => logs['agent']).toContain('10.0.2.2:6444: no response within 5 s');
});

test('cleanup removes the IPv6 state', async () => {
  await stops['agent']?.();
  await cleanUp();
  expect(await home('nft list tables; ip6tables -S; ip -6 address')).not.toMatch(/berth|fdbe:/);
  expect(await home('cat /proc/sys/net/ipv6/conf/all/forwarding')).toBe('0');
});
