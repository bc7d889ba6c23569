import {
  below,
  type ComposeValue,
  listValue,
  type MapValue,
  mapValue,
  type TextValue,
  textValue,
} from '../document/compose-value.ts';
import type { Problems } from '../document/problems.ts';
import { mount } from '../syntax/mount.ts';
import { portMappings } from '../syntax/port-mapping.ts';

type Form = (value: ComposeValue, problems: Problems) => ComposeValue;

/** Short forms of keys, by the path of the key within a service. */
const forms: Readonly<Record<string, Form>> = {
  annotations: named,
  build: (value, problems) => {
    const build = textAs('context')(value);
    return build.kind === 'map' ? withForms(build, buildForms, problems) : build;
  },
  configs: eachText((text) => [mapValue(text.at, [['source', text]])]),
  depends_on: (value) => namesAsKeys(value, (at) => mapValue(at, [['condition', textValue(at, 'service_started')]])),
  deploy: (value, problems) => (value.kind === 'map' ? withForms(value, { labels: named }, problems) : value),
  devices: eachText(device),
  env_file: eachText((text) => [mapValue(text.at, [['path', text]])]),
  environment: named,
  extends: textAs('service'),
  extra_hosts: hosts,
  labels: named,
  networks: (value) => namesAsKeys(value, (at) => ({ kind: 'nothing', at })),
  ports: eachText(portMappings),
  secrets: eachText((text) => [mapValue(text.at, [['source', text]])]),
  storage_opt: named,
  sysctls: named,
  volumes: eachText((text, problems) => {
    const long = mount(text, problems);
    return long === undefined ? [] : [long];
  }),
};

const buildForms: Readonly<Record<string, Form>> = {
  additional_contexts: named,
  args: named,
  extra_hosts: hosts,
  labels: named,
  secrets: eachText((text) => [mapValue(text.at, [['source', text]])]),
  ssh: named,
};

/** Converts a service to the long syntax, so that files merge the same way whichever syntax they use. */
export function normalService(service: MapValue, problems: Problems): MapValue {
  return withForms(service, forms, problems);
}

function withForms(value: MapValue, table: Readonly<Record<string, Form>>, problems: Problems): MapValue {
  const entries = [...value.entries].map(([name, member]): [string, ComposeValue] => {
    const form = Object.hasOwn(table, name) ? table[name] : undefined;
    if (form === undefined || member.kind === 'nothing') return [name, member];
    const { mark } = member;
    return [name, { ...form(member, problems), ...(mark === undefined ? {} : { mark }) }];
  });
  return { ...value, entries: new Map(entries) };
}

/** `- NAME=value` as `NAME: value`; a name alone has no value. */
function named(value: ComposeValue): ComposeValue {
  return value.kind === 'list' ? mapValue(value.at, pairs(value.items, /^([^=]*)(?:=([\s\S]*))?$/)) : value;
}

/** `- host:address` or `- host=address,address` as a list of addresses for each host, so that merging keeps all of them. */
function hosts(value: ComposeValue): ComposeValue {
  if (value.kind !== 'list' && value.kind !== 'map') return value;
  const given = value.kind === 'map' ? [...value.entries] : pairs(value.items, /^([^=:]*)(?:[=:]([\s\S]*))?$/);
  const addresses = ([, each]: Pair): readonly ComposeValue[] => {
    if (each.kind === 'list') return each.items.flatMap((item) => addresses(['', item]));
    return each.kind === 'text' ? each.text.split(',').map((text) => textValue(each.at, text)) : [each];
  };
  return mapValue(
    value.at,
    [...Map.groupBy(given, ([host]) => host)].map(([host, same]): Pair => {
      const first = same[0]?.[1] ?? value;
      return [host, first.mark === 'reset' ? first : listValue(first.at, same.flatMap(addresses))];
    }),
  );
}

type Pair = readonly [string, ComposeValue];

function pairs(items: readonly ComposeValue[], form: RegExp): readonly Pair[] {
  return items.flatMap((item): readonly Pair[] => {
    if (item.kind === 'map') return [...item.entries];
    if (item.kind !== 'text') return [];
    const [, name = '', text] = form.exec(item.text) ?? [];
    return [[name, text === undefined ? { kind: 'nothing', at: item.at } : textValue(item.at, text)]];
  });
}

/** `SOURCE[:TARGET][:PERMISSIONS]`. */
function device({ at, text }: TextValue): readonly ComposeValue[] {
  const [source = '', ...rest] = text.split(':');
  const permissions = /^[rwm]+$/.test(rest.at(-1) ?? '') ? rest.pop() : undefined;
  const target = rest.length === 0 ? source : rest.join(':');
  const members = Object.entries({ source, target, permissions: permissions ?? 'rwm' });
  return [
    mapValue(
      at,
      members.map(([name, member]) => [name, textValue(at, member)]),
    ),
  ];
}

function namesAsKeys(value: ComposeValue, member: (at: ComposeValue['at']) => ComposeValue): ComposeValue {
  if (value.kind !== 'list') return value;
  const names = value.items.filter((item): item is TextValue => item.kind === 'text');
  return mapValue(
    value.at,
    names.map(({ at, text }) => [text, member(at)]),
  );
}

function textAs(key: string): (value: ComposeValue) => ComposeValue {
  return (value) =>
    value.kind === 'text' ? mapValue(value.at, [[key, { ...value, at: below(value.at, key) }]]) : value;
}

/** Expands the short-syntax strings of a list. A single string counts as a list. */
function eachText(long: (text: TextValue, problems: Problems) => readonly ComposeValue[]): Form {
  return (value, problems) => {
    if (value.kind !== 'list' && value.kind !== 'text') return value;
    const items = value.kind === 'list' ? value.items : [value];
    return listValue(
      value.at,
      items.flatMap((item) => (item.kind === 'text' ? long(item, problems) : [item])),
    );
  };
}
