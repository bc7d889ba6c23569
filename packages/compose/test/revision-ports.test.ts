import {
  type ApiObject,
  type Ingress,
  labelSelectorTerms,
  matchesLabels,
  type NetworkPolicy,
  type Pod,
  type Service,
  type Stored,
  withLastApplied,
} from '@berth/api';
import { targetPort } from '@berth/api/rollout';
import { expect, test } from 'vitest';
import { convert } from '../../../test/support/compose/converted.ts';
import { objectErrors } from '../src/convert/object-check.ts';
import { type WorkloadObjects, withRevisionPorts } from '../src/convert/revision-ports.ts';
import { type Workload, withTemplate } from '../src/convert/workloads.ts';
import { templateOf } from '../src/index.ts';

const other = { image: 'a', ports: ['70:70'], 'x-berth-host': 'other' };

function converted(service: object): WorkloadObjects {
  const { errors, stack } = convert(JSON.stringify({ services: { web: { image: 'a', ...service }, other } }));
  expect(errors).toEqual([]);
  return { workload: stack.services[0]?.workload as Workload, shared: stack.shared };
}

function deploy(service: object, before?: WorkloadObjects): WorkloadObjects {
  const wanted = converted(service);
  const { shared, workload } = before ? withRevisionPorts(wanted, before) : wanted;
  expect([workload, ...shared].flatMap(objectErrors)).toEqual([]);
  const others = (all: readonly ApiObject[]) => all.filter(({ metadata }) => metadata.name?.startsWith('other'));
  expect(others(shared)).toEqual(others(wanted.shared));
  return { shared, workload: withLastApplied(workload as never, 'shop') as object as Workload };
}

const own = <T>({ shared }: WorkloadObjects, wanted: string) =>
  shared.filter(({ kind, metadata }) => kind === wanted && metadata.name?.startsWith('web')) as T[];

/** Where the hosts and published ports lead on a pod of the revision, as `SERVICE_PORT>CONTAINER_PORT`. */
function reached(state: WorkloadObjects, { workload }: WorkloadObjects): string {
  const services = own<Service>(state, 'Service');
  const resolve = (service: Service | undefined, number?: number) =>
    (service?.spec.ports ?? [])
      .filter(({ port }) => port === (number ?? port))
      .map((port) => `${port.port}>${targetPort(templateOf(workload) as Stored<Pod>, port, service)}`);
  const routes = own<Ingress>(state, 'Ingress')
    .flatMap(({ spec }) => spec?.rules ?? [])
    .map(({ host, http }) => {
      const { name, port } = http?.paths[0]?.backend.service ?? {};
      return `${host}:${resolve(
        services.find(({ metadata }) => metadata.name === name),
        port?.number,
      )}`;
    });
  return [...routes.sort(), ...services.filter(({ spec }) => spec.type).flatMap((each) => resolve(each))].join(' ');
}

function openPorts(state: WorkloadObjects, { workload }: WorkloadObjects): readonly unknown[] {
  const ports = own<NetworkPolicy>(state, 'NetworkPolicy')
    .filter(({ spec }) =>
      matchesLabels(labelSelectorTerms(spec?.podSelector), templateOf(workload).metadata?.labels ?? {}),
    )
    .flatMap(({ spec }) => spec?.ingress?.flatMap((rule) => rule.ports ?? []) ?? []);
  return [...new Set(ports.map(({ port }) => port))].sort();
}

const hosts = (ports: Record<string, number>) => ({
  'x-berth-host': Object.entries(ports).map(([host, port]) => ({ host, port })),
});
const published = (...ports: string[]) => ({ ports });
const routers = (...ports: number[]) => ({
  labels: ports.flatMap((port, at) => [
    `traefik.http.routers.r${at}.rule=Host(\`a\`)${at === 0 ? '' : ' && Method(`PUT`)'}`,
    `traefik.http.routers.r${at}.service=s${at}`,
    `traefik.http.services.s${at}.loadbalancer.server.port=${port}`,
  ]),
});

test.each<[string, object, object, string, string]>([
  ['a host moves', hosts({ a: 80 }), hosts({ a: 90 }), 'a:80>80', 'a:80>90'],
  ['a router moves', routers(80), routers(90), 'a:80>80', 'a:80>90'],
  ['a host replaces a router', routers(80), hosts({ a: 90 }), 'a:80>80', 'a:80>90'],
  ['a host replaces two routers', routers(80, 81), hosts({ a: 90 }), 'a:80>80', 'a:80>90'],
  ['two routers of one host move', routers(80, 81), routers(90, 91), 'a:80>80 a:81>81', 'a:80>90 a:81>91'],
  ['one of two routers moves', routers(80, 80), routers(80, 90), 'a:80>80 a:90>80', 'a:80>80 a:90>90'],
  ['a router is added', routers(80), routers(80, 90), 'a:80>80 a:90>90', 'a:80>80 a:90>90'],
  ['a router is removed', routers(80, 90), routers(90), 'a:90>90', 'a:90>90'],
  ['hosts swap', hosts({ a: 80, b: 90 }), hosts({ a: 90, b: 80 }), 'a:80>80 b:90>90', 'a:80>90 b:90>80'],
  ['hosts separate', hosts({ a: 80, b: 80 }), hosts({ a: 90, b: 80 }), 'a:90>80 b:80>80', 'a:90>90 b:80>80'],
  ['hosts join', hosts({ a: 80, b: 90 }), hosts({ a: 90, b: 90 }), 'a:80>80 b:90>90', 'a:80>90 b:90>90'],
  ['a new host moves along', hosts({ a: 80 }), hosts({ b: 90, a: 90 }), 'a:80>80 b:80>80', 'a:80>90 b:80>90'],
  ['a new host takes a port', hosts({ a: 80 }), hosts({ a: 90, b: 80 }), 'a:80>80 b:81>80', 'a:80>90 b:81>80'],
  ['another host has another port', hosts({ a: 80 }), hosts({ b: 90 }), 'b:90>90', 'b:90>90'],
  ['a published port replaces a host', hosts({ a: 80 }), published('1:90'), '1>90', '1>90'],
  ['a published port moves', published('1:80', '1:80/udp'), published('1:90', '1:80/udp'), '1>80 1>80', '1>90 1>80'],
  ['two ports change in order', published('1:80', '2:81'), published('3:90', '4:91'), '3>80 4>81', '3>90 4>91'],
  ['published ports swap', published('1:80', '2:90'), published('1:90', '2:80'), '1>80 2>90', '1>90 2>80'],
  [
    'both numbers change',
    published('1:1', '2:2', '80:80'),
    published('1:3', '4:2', '90:90'),
    '1>1 4>2 90>80',
    '1>3 4>2 90>90',
  ],
  ['a host replaces a published port', published('1:80'), hosts({ a: 90 }), 'a:90>90', 'a:90>90'],
  [
    'a host is added to a published port',
    published('80:80'),
    { ...published('80:80'), ...hosts({ a: 80 }) },
    'a:80>80 80>80',
    'a:80>80 80>80',
  ],
  ['UDP replaces TCP', published('1:80'), published('2:90/udp'), '2>90', '2>90'],
  ['a node port moves', published('80'), published('90'), '80>80', '80>90'],
])('each revision keeps its port when %s', (_what, from, to, old, fresh) => {
  const first = deploy(from);
  expect(deploy(from, first)).toEqual(first);
  const second = deploy(to, first);
  expect([reached(second, first), reached(second, second)]).toEqual([old, fresh]);
  expect(deploy(to, second)).toEqual(second);
  // An interrupted deploy has written no workload.
  expect(deploy(to, { ...second, workload: first.workload }).workload).toEqual(second.workload);
});

test.each([
  ['replicated', ''],
  ['global', '192.0.2.1:'],
  ['replicated-job', ''],
])('a %s service opens an earlier port only on the pods that published it', (mode, address) => {
  const file = (port: number) => ({
    container_name: 'web-networks',
    deploy: { mode },
    ...published(`${address}1:${port}`),
    ...hosts({ a: port + 5 }),
  });
  const first = deploy(file(10));
  const second = deploy(file(20), first);
  const third = deploy(file(30), second);
  expect([first, second, third].map((each) => openPorts(third, each))).toEqual([[10, 30], [20, 30], [30]]);
  expect(openPorts(deploy(hosts({ a: 35 }), third), first)).toEqual([]);
});

test('an earlier file gives its earlier template, and overrules an undo', () => {
  const first = deploy(hosts({ a: 80 }));
  const second = deploy(hosts({ a: 90 }), first);
  const third = deploy(hosts({ a: 80 }), second);
  expect([third.workload, reached(third, second)]).toEqual([first.workload, 'a:80>90']);
  const undone = { ...third, workload: withTemplate(third.workload, () => templateOf(second.workload)) };
  const fourth = deploy(hosts({ a: 80 }), undone);
  expect(templateOf(fourth.workload).metadata?.labels?.['berth.dev/port-index']).toBe('0');
  expect(deploy(hosts({ a: 80 }), fourth)).toEqual(fourth);
  expect(templateOf(deploy({ restart: 'always' }, second).workload).metadata).toEqual(
    templateOf(second.workload).metadata,
  );
});

test.each(['{', 'null', '{"a":1}', '{"a":[0,90]}', '{"a":[1.5,90]}', '{"a":[65536,90]}', '{"a":[80,81]}'])(
  'the record %s leaves the targetPort in effect',
  (text) => {
    const service = { metadata: { annotations: { 'berth.dev/target-ports': text } } } as object as Service;
    expect(targetPort({ metadata: {} } as Stored<Pod>, { name: 'a', port: 90 }, service)).toBe(90);
  },
);

test('the removal of a port that once moved leaves the labels of the pods as they are', () => {
  const moved = deploy(published('1:90', '2:60'), deploy(published('1:80', '2:60')));
  const back = deploy(published('1:80', '2:60'), moved);
  const [before, after] = [back, deploy(published('2:60'), back)].map(({ workload }) => templateOf(workload).metadata);
  expect(after?.labels).toEqual(before?.labels);
});
