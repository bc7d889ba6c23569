import { kindOfResource } from '@berth/api';
import { formatYaml } from '@berth/api/basics';
import { field, protobufBody } from '../../src/rest/responses/protobuf-writer.ts';

type ContentType = 'application/json' | 'application/yaml' | 'application/vnd.kubernetes.protobuf';

const protobuf = 'application/vnd.kubernetes.protobuf';
const contentTypes: readonly ContentType[] = ['application/json', 'application/yaml', protobuf];

/** A body of the maximum size, and the path that it is sent to. */
export interface GeneratedBody {
  /** For messages. */
  readonly shape: string;
  readonly path: string;
  readonly contentType: ContentType;
  readonly bytes: Buffer;
}

const bytesMax = 3 * 1024 * 1024 - 1_024;

type Make = (count: number) => object;

const list = (count: number, element: (index: number) => unknown): readonly unknown[] =>
  Array.from({ length: count }, (_, index) => element(index));
const map = (count: number, length = 1): object =>
  Object.fromEntries(list(count, (index) => [`k${index}`, 'x'.repeat(length)]) as [string, string][]);
const pod = (spec: object): object => ({ spec: { containers: [{ name: 'a', image: 'a' }], ...spec } });
const inContainer = (fields: object): object => pod({ containers: [{ name: 'a', image: 'a', ...fields }] });

/** Valid or nearly valid objects with about `count` entries. */
const objects: Readonly<Record<string, readonly [plural: string, make: Make]>> = {
  'many keys': ['configmaps', (count) => ({ data: map(count) })],
  'long values': ['configmaps', (count) => ({ data: map(Math.ceil(count / 1_000), 20_000) })],
  'many labels': ['configmaps', (count) => ({ metadata: { labels: map(count) } })],
  'unknown fields': ['configmaps', (count) => ({ data: {}, ...map(count) })],
  'many finalizers': ['configmaps', (count) => ({ metadata: { finalizers: list(count, (at) => `a.b/${at}`) } })],
  'many variables': [
    'pods',
    (count) => inContainer({ env: list(count / 3, (at) => ({ name: `V${at}`, value: 'x' })) }),
  ],
  'many containers': [
    'pods',
    (count) => pod({ containers: list(count / 3, (at) => ({ name: `c${at}`, image: 'x' })) }),
  ],
  'volumes and mounts': [
    'pods',
    (count) => ({
      spec: {
        containers: [
          { name: 'a', image: 'a', volumeMounts: list(count / 7, (at) => ({ name: `v${at}`, mountPath: `/m${at}` })) },
        ],
        volumes: list(count / 7, (at) => ({ name: `v${at}`, emptyDir: {} })),
      },
    }),
  ],
  'many tolerations': [
    'pods',
    (count) => pod({ tolerations: list(count / 3, (at) => ({ key: `k${at}`, operator: 'Exists' })) }),
  ],
  'many ports': [
    'services',
    (count) => ({ spec: { ports: list(count / 3, (at) => ({ name: `p${at}`, port: (at % 65_000) + 1 })) } }),
  ],
  'many addresses': [
    'endpoints',
    (count) => ({
      subsets: [
        {
          addresses: list(count / 2, (at) => ({ ip: `10.${(at >> 16) & 255}.${(at >> 8) & 255}.${at & 255}` })),
          ports: [{ port: 1 }],
        },
      ],
    }),
  ],
};

/** Pairs of a prefix and a text that is repeated until the body is full. */
const repeated: Readonly<Record<ContentType, readonly (readonly [string, string])[]>> = {
  'application/json': [
    ['[', '['],
    ['{"a":', '{"a":'],
    ['{"data":[', '{},'],
    ['{"data":[', '0,'],
    ['{"data":"', '\\n'],
    ['', ' '],
    ['{"data":{', '"a":1,'],
  ],
  'application/yaml': [
    ['a: ', '['],
    ['', '- '],
    ['', '? '],
    ['', 'a: 1\n'],
    ['', '\n'],
    ['', '#\n'],
    ['a: "', 'x\n'],
    ['a: |\n', '  x\n'],
    ['a: >\n', '  x\n'],
    ['a: ', 'x\n '],
    ['', '- &a b\n'],
    ['', '!a\n'],
    ['', '{}'],
    ['', '---\n'],
    ['a: ', '1'],
    ['a: !!binary ', 'aaaa'],
    ['a: &a {b: 1}\nc: {', '<<: *a,'],
  ],
  // After the start of a Pod: unknown fields, empty containers, owners, and empty map entries.
  [protobuf]: [
    ['', '\x78\x01'],
    ['', '\x12\x02\x12\x00'],
    ['', '\x0a\x02\x6a\x00'],
    ['', '\x0a\x04\x5a\x02\x0a\x00'],
  ],
};

/** One body for each seed. Half are objects, and half are pathological texts. */
export function generateBody(seed: number): GeneratedBody {
  const draw = drawFrom(seed);
  const pick = <T>(from: readonly T[]): T => from[draw(from.length)] as T;
  const contentType = pick(contentTypes);
  if (draw(2) === 0) {
    const [head, unit] = pick(repeated[contentType]);
    const text = head + unit.repeat((bytesMax - head.length) / unit.length);
    const bytes = contentType === protobuf ? podOf(Buffer.from(text, 'latin1')) : Buffer.from(text);
    return { shape: `${contentType} of ${JSON.stringify(head + unit)}`, path: pathOf('pods'), contentType, bytes };
  }
  const [shape, [plural, make]] = pick(Object.entries(objects));
  const { metadata, ...fields } = make(10_000 + draw(90_000)) as { readonly metadata?: object };
  const value = { metadata: { name: `seed-${seed}`, ...metadata }, ...fields };
  return {
    shape: `${contentType} with ${shape}`,
    path: pathOf(plural),
    contentType,
    bytes: full[contentType](plural, value),
  };
}

/** Encodes an object and pads the body to the maximum size. */
const full: Readonly<Record<ContentType, (plural: string, value: object) => Buffer>> = {
  'application/json': (_, value) => Buffer.from(JSON.stringify(value).padEnd(bytesMax)),
  'application/yaml': (_, value) => Buffer.from(formatYaml(value).padEnd(bytesMax)),
  [protobuf]: (plural, value) => {
    const kind = kindOfResource(plural);
    if (kind === undefined) throw new Error(`there is no kind for ${plural}`);
    const body = protobufBody(kind, value);
    return Buffer.concat([body, field(1_000, Buffer.alloc(Math.max(0, bytesMax - body.length - 8)))]);
  },
};

function podOf(raw: Buffer): Buffer {
  return Buffer.concat([Buffer.from('k8s\0'), field(1, Buffer.from('\n\x02v1\x12\x03Pod')), field(2, raw)]);
}

const pathOf = (plural: string): string => `/api/v1/namespaces/default/${plural}`;

/** Seeded random integers below a bound (splitmix32). */
function drawFrom(seed: number): (below: number) => number {
  let state = seed;
  return (below) => {
    state = (state + 0x9e3779b9) | 0;
    let mixed = Math.imul(state ^ (state >>> 16), 0x21f0aaad);
    mixed = Math.imul(mixed ^ (mixed >>> 15), 0x735a2d97);
    return ((mixed ^ (mixed >>> 15)) >>> 0) % below;
  };
}
