/**
 * The schema of `spec`, its value, and a part of the error; empty if Kubernetes accepts it. `old` was stored under a
 * laxer schema.
 */
export type ObjectCase = readonly [schema: object, value: unknown, rejection: string, old?: unknown];

const integer = { type: 'integer' };
const small = { ...integer, maximum: 1 };
const text = (format: string): object => ({ type: 'string', format });
const holding = (a: object): object => ({ type: 'object', properties: { a, b: integer } });
const ruled = (schema: object, rule: string): object => ({ ...schema, 'x-kubernetes-validations': [{ rule }] });
const open = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true };
const embedded = { ...open, 'x-kubernetes-embedded-resource': true };
const pod = (metadata: object): object => ({ apiVersion: 'v1', kind: 'Pod', metadata });
const set = {
  type: 'array',
  'x-kubernetes-list-type': 'set',
  items: { ...holding(integer), 'x-kubernetes-map-type': 'atomic' },
};
const fixedSet = ruled(holding({ ...set, items: { 'x-kubernetes-preserve-unknown-fields': true } }), 'self == oldSelf');
const keyed = {
  type: 'array',
  'x-kubernetes-list-type': 'map',
  'x-kubernetes-list-map-keys': ['a'],
  items: { ...holding(integer), required: ['a'] },
};

const formats = [
  ['byte', 'eA==', 'eA==\n'],
  ['creditcard', '4111 1111 1111 1111', '0000000000000000'],
  ['date-time', '2024-02-29T23:59:59Z', '2024-02-29T23:59:60Z'],
  ['date-time', '2024-02-29t23:00:00z', '2024-02-29T24:00:00Z'],
  ['email', 'a.b@example.com', 'a..b@example.com'],
  ['hostname', 'my-host.example', 'my-host'],
  ['rgbcolor', 'rgb(1,2,3)', 'RGB(1,2,3)'],
  ['ssn', '000-00-0000', '000000000'],
  ['uri', '/%20?%zz', '/%zz'],
  ['uuid4', '123e4567-e89b-42d3-a456-426614174000', '123e4567-e89b-42d3-0456-426614174000'],
] as const;

export const objectCases: readonly ObjectCase[] = [
  ...formats.flatMap(([format, good, bad]): ObjectCase[] => [
    [text(format), good, ''],
    [text(format), bad, `must be of type ${format}`],
  ]),
  [text('date'), [], ''],
  [text('other'), [], 'must be of type string'],
  [{ type: 'number', minimum: 0.5 }, 0, ''],
  [{ type: 'number', minimum: 0.5 }, 0.3, 'greater than or equal to 0.5'],
  [{ type: 'number', multipleOf: 0.5 }, 1.5, ''],
  [{ type: 'number', multipleOf: 0.5 }, 1, 'multipleOf 0.5 is truncated'],
  [{ ...integer, maximum: 1.5 }, 1, 'maximum must be a valid int64: 1.5'],
  [{ ...integer, 'x-kubernetes-int-or-string': true, maximum: 1.5 }, 1, ''],
  [{ ...integer, maximum: 2 ** 63 }, 1, 'maximum must be a valid int64'],
  [{ ...integer, format: 'int32', maximum: 2 ** 32 }, 1, 'maximum must be a valid int32'],
  [{ type: 'number', enum: [1] }, 1.5, ''],
  [{ ...open, enum: [{ a: 1 }] }, { a: 1, constructor: 1 }, 'supported values'],
  [{ ...integer, nullable: true, enum: [1, null] }, null, 'supported values: "1"'],
  [{ type: 'object', additionalProperties: false }, { a: 1 }, 'forbidden property'],
  [
    { type: 'object', additionalProperties: { ...holding(integer), maxProperties: 1, default: { a: 1, c: 1 } } },
    { x: null },
    '',
  ],
  [embedded, pod({ name: 'A:b' }), ''],
  [embedded, pod({ name: 'a/b' }), 'spec.metadata.name'],
  [embedded, pod({ namespace: 'A' }), 'spec.metadata.namespace'],
  [
    set,
    [
      { a: 1, b: 2 },
      { b: 2, a: 1 },
    ],
    'spec[1]',
  ],
  [ruled(holding({ ...integer, nullable: true }), 'has(self.a)'), { a: null }, 'failed rule'],
  [ruled(text('date-time'), 'self == self'), '2024-02-29t23:00:00z', 'invalid time'],
  [ruled(small, 'self == 0'), 2, 'failed rule'],
  [holding(small), { a: 2, b: 1 }, '', { a: 2 }],
  [{ ...keyed, maxItems: 1 }, [{ a: 1 }, { a: 2 }], '', [{ a: 2 }, { a: 1 }]],
  [holding({ ...open, required: ['x'] }), { a: { y: 1 }, b: 1 }, 'spec.a.x', { a: { y: 1 } }],
  [holding(ruled(open, 'false')), { a: { y: 1 }, b: 1 }, 'failed rule', { a: { y: 1 } }],
  [holding(embedded), { a: {}, b: 1 }, 'spec.a.kind', { a: {} }],
  [ruled(holding(integer), 'self == oldSelf'), { a: 1 }, '', { a: 1, dropped: 1 }],
  [fixedSet, { a: [1, []] }, '', { a: [[], 1] }],
  [fixedSet, { a: [null] }, 'got null', { a: [null] }],
  [ruled(open, 'self == oldSelf'), { a: 1 }, 'failed rule', { a: 2 }],
  [ruled(set, 'self == oldSelf'), [{ a: 1 }], 'only sets of scalar values', [{ a: 1 }]],
  [ruled(integer, 'self >= oldSelf'), 1, 'expected int, got double', 0.5],
  [ruled(holding(integer), 'has(self.a)'), { a: 'x', b: 1 }, 'expected int, got string', { a: 'x' }],
];

export const rejectedSchemas: readonly (readonly [schema: object, rejection: string])[] = [
  [{ ...holding(integer), additionalProperties: false }, 'mutual exclusive'],
  [{ ...holding({ ...integer, default: 1 }), required: ['a'], default: {} }, 'default.a'],
  [{ ...holding(integer), default: { a: null } }, 'must be of type integer'],
  [{ ...set, default: [{ c: 1 }] }, 'must not have unknown fields: default[0].c'],
  [{ ...embedded, default: pod({ name: 'a/b' }) }, 'default.metadata.name'],
  [ruled({ ...integer, default: 1 }, 'self > 1'), 'failed rule'],
  [{ ...integer, default: 1, allOf: [{ format: 'int32' }] }, 'must be of type string'],
  [ruled({ ...integer, default: 1 }, 'self > oldSelf'), 'failed rule'],
  [{ ...holding(ruled({ type: 'string' }, 'self == oldSelf')), additionalProperties: true }, 'exceeds budget'],
  [{ ...embedded, properties: { kind: integer } }, 'must be string'],
  [{ ...embedded, properties: { metadata: integer } }, 'must be object'],
  [{ ...embedded, properties: { metadata: embedded } }, 'must not be used inside of resource meta'],
  [{ ...embedded, additionalProperties: true }, 'must not be used if x-kubernetes-embedded-resource is set'],
  [{ ...open, 'x-kubernetes-int-or-string': true }, 'must be false if x-kubernetes-int-or-string is true'],
  [{ ...set, 'x-kubernetes-list-map-keys': ['a'] }, 'must be map'],
  [{ ...open, patternProperties: { '^a': integer } }, 'patternProperties is not supported'],
  [{ type: 'string', not: { pattern: '(' } }, 'must be a valid regular expression'],
  [{ ...open, anyOf: [{ properties: { metadata: {} } }] }, 'must not be specified in a nested context'],
];

/** Keywords that are added to the root schema. */
export const rejectedRoots: readonly (readonly [facts: object, rejection: string])[] = [
  [{ nullable: true }, 'nullable cannot be true at the root'],
  [{ properties: {}, additionalProperties: integer }, 'must not be used at the root'],
  [{ properties: { kind: { type: 'string', default: 'Thing' } } }, 'must not be set in kind'],
  [{ oneOf: [{ properties: { other: { minimum: 1 } } }] }, 'because it is defined in'],
];

export const acceptedSchemas: readonly object[] = [
  ruled(holding({ 'x-kubernetes-int-or-string': true }), 'type(self.a) == string ? self.a == "100%" : self.a < 10'),
  { ...open, anyOf: [integer, { type: 'string' }] },
  { 'x-kubernetes-int-or-string': true, default: true },
  { ...embedded, properties: { metadata: { type: 'object' } }, default: { ...pod({}), metadata: null } },
  { ...text('other'), default: [] },
  ruled({ ...integer, default: 1 }, 'self == oldSelf'),
];
