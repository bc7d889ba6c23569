import type { ApiObject } from '@berth/api';
import { qualifiedKind, valuesAt } from '@berth/client';
import type { Health } from './health.ts';
import { fieldsOf } from './object-yaml.ts';

/** A small table of texts. */
export interface FactTable {
  readonly title: string;
  readonly columns: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

/** The values at a path as one text. Maps are printed as `key=value`. */
export function textAt(value: unknown, path: string): string {
  const print = (each: unknown): string =>
    typeof each === 'object'
      ? Object.entries(fieldsOf(each))
          .map(([key, member]) => `${key}=${typeof member === 'object' ? JSON.stringify(member) : member}`)
          .join(', ')
      : String(each);
  return valuesAt(value, path).map(print).join(', ');
}

/** The fields of `spec` and `status` that hold one short value, so that a custom resource has a summary too. */
export function plainFields(object: ApiObject): readonly (readonly [name: string, text: string])[] {
  return ['spec', 'status'].flatMap((part) =>
    Object.entries(fieldsOf(fieldsOf(object)[part]))
      .filter(([name, value]) => typeof value !== 'object' && value !== '' && name !== 'observedGeneration')
      .filter(([, value]) => String(value).length <= 200)
      .map(([name, value]) => [`${part}.${name}`, String(value)] as const),
  );
}

type TableOf = (object: ApiObject) => FactTable;

/** One row for each item of a list. `columns` maps headings to paths in an item. */
const items =
  (title: string, path: string, columns: Readonly<Record<string, string>>): TableOf =>
  (object) => ({
    title,
    columns: Object.keys(columns),
    rows: valuesAt(object, path).map((item) => Object.values(columns).map((field) => textAt(item, field))),
  });

/** One row for each resource. `columns` maps headings to the paths of maps from resources to quantities. */
const amounts =
  (title: string, columns: Readonly<Record<string, string>>): TableOf =>
  (object) => {
    const maps = Object.values(columns).map((path) => fieldsOf(valuesAt(object, path)[0]));
    const names = [...new Set(maps.flatMap(Object.keys))];
    const rows = names.map((name) => [name, ...maps.map((map) => String(map[name] ?? ''))]);
    return { title, columns: ['Resource', ...Object.keys(columns)], rows };
  };

const roleRules = items('Rules', 'rules', {
  Verbs: 'verbs',
  'API groups': 'apiGroups',
  Resources: 'resources',
  Names: 'resourceNames',
  Paths: 'nonResourceURLs',
});

const ingressRules: TableOf = (object) => ({
  title: 'Rules',
  columns: ['Host', 'Path', 'Service', 'Port'],
  rows: valuesAt(object, 'spec.rules').flatMap((rule) =>
    valuesAt(rule, 'http.paths').map((path) => [
      textAt(rule, 'host') || '*',
      textAt(path, 'path'),
      textAt(path, 'backend.service.name'),
      textAt(path, 'backend.service.port.number') || textAt(path, 'backend.service.port.name'),
    ]),
  ),
});

const tables: Readonly<Record<string, readonly TableOf[]>> = {
  Node: [
    amounts('Capacity', { Capacity: 'status.capacity', Allocatable: 'status.allocatable' }),
    items('Taints', 'spec.taints', { Key: 'key', Value: 'value', Effect: 'effect' }),
  ],
  Service: [
    items('Ports', 'spec.ports', {
      Name: 'name',
      Protocol: 'protocol',
      Port: 'port',
      'Target port': 'targetPort',
      'Node port': 'nodePort',
    }),
  ],
  Ingress: [ingressRules],
  HTTPRoute: [items('Rules', 'spec.rules', { Paths: 'matches.path.value', Backends: 'backendRefs.name' })],
  EndpointSlice: [items('Endpoints', 'endpoints', { Addresses: 'addresses', Node: 'nodeName', State: 'conditions' })],
  ResourceQuota: [amounts('Quota', { Used: 'status.used', Limit: 'spec.hard' })],
  LimitRange: [
    items('Limits', 'spec.limits', {
      Type: 'type',
      Minimum: 'min',
      Maximum: 'max',
      'Default request': 'defaultRequest',
      'Default limit': 'default',
    }),
  ],
  Role: [roleRules],
  ClusterRole: [roleRules],
};

/** The lists that say most about an object of a built-in kind. */
export function factTables(object: ApiObject): readonly FactTable[] {
  return (tables[qualifiedKind(object)] ?? []).map((tableOf) => tableOf(object)).filter(({ rows }) => rows.length > 0);
}

/** Undefined for a type of condition of which it is not known whether `True` is healthy. */
export function conditionHealth(type: string, status: string): Health | undefined {
  if (status === 'Unknown') return 'unknown';
  if (/(?:Pressure|Unavailable|Fail(?:ed|ure|ureTarget)|Degraded|Stalled)$/.test(type))
    return status === 'True' ? 'bad' : 'good';
  if (/Ready|Available|Initialized|Scheduled|Established|Accepted|Programmed|ResolvedRefs|Complete|Healthy/.test(type))
    return status === 'True' ? 'good' : 'bad';
  return undefined;
}
