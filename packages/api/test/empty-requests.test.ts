import { FieldErrorList, fieldErrorText, kinds, type Message, objectWarnings, pod, validateFields } from '@berth/api';
import { describe, expect, test } from 'vitest';
import { createdObject, createErrors } from '../../../test/support/api/created-object.ts';
import { container } from '../../../test/support/api/sample-specs.ts';
import { service } from '../src/core/v1/service.ts';

type Fields = Message<object>['fieldList'];
type FieldType = Fields[number]['type'];

/** Every unsupported field of a stored kind, with its message. */
function unsupportedFields(): readonly { name: string; message: Message<object>; field: Fields[number] }[] {
  const seen = new Set<Message<object>>();
  const visit = (message: Message<object>): ReturnType<typeof unsupportedFields> => {
    if (seen.has(message)) return [];
    seen.add(message);
    return message.fieldList.flatMap((field) =>
      field.unsupported === undefined
        ? messagesIn(field.type).flatMap(visit)
        : [{ name: `${message.name}.${field.name}`, message, field }],
    );
  };
  return kinds.flatMap(({ message }) => visit(message as unknown as Message<object>));
}

function messagesIn(type: FieldType): readonly Message<object>[] {
  if (type.kind === 'message') return [type.message];
  return type.kind === 'list' || type.kind === 'map' ? messagesIn(type.of) : [];
}

const emptyByType: Readonly<Record<FieldType['kind'], unknown>> = {
  text: '',
  integer: 0,
  boolean: false,
  quantity: '0',
  time: '',
  'int-or-string': 0,
  bytes: '',
  json: {},
  list: [],
  map: {},
  message: {},
};

const unsupportedList = unsupportedFields();

function errorsWith({ message, field }: (typeof unsupportedList)[number]): readonly string[] {
  const errors = new FieldErrorList();
  validateFields(message, { [field.name]: emptyByType[field.type.kind] }, errors);
  return errors.errors.map(fieldErrorText).filter((text) => text.startsWith(`${field.name}: Forbidden`));
}

describe('an unsupported field', () => {
  test.each(unsupportedList.filter(({ message }) => message.union !== true))('$name may ask for nothing', (one) => {
    expect(errorsWith(one)).toEqual([]);
  });

  test.each(unsupportedList.filter(({ message }) => message.union === true))(
    '$name is rejected even if it is empty, because it selects a union member',
    (one) => {
      expect(errorsWith(one)).toHaveLength(1);
    },
  );

  test('is rejected as soon as any nested value is set', () => {
    const context = (windowsOptions: object) =>
      createErrors(pod, {
        metadata: { name: 'a', namespace: 'b' },
        spec: { containers: [container], securityContext: { windowsOptions } },
      });
    expect(context({ runAsUserName: '', hostProcess: false })).toEqual([]);
    expect(context({ runAsUserName: 'me' })).toHaveLength(1);
  });
});

function podWarnings(spec: object, annotations: object = {}): readonly string[] {
  const metadata = { name: 'a', namespace: 'b', annotations };
  const body = { metadata, spec: { containers: [container], ...spec } };
  expect(createErrors(pod, body)).toEqual([]);
  return objectWarnings(pod, createdObject(pod, body));
}

describe('a pod is accepted with a warning', () => {
  const inContainer = (fields: object) => ({ containers: [{ ...container, ...fields }] });

  test('only if something is unusual', () => {
    const env = [
      { name: 'PATH', value: '/bin' },
      { name: 'PATH', value: '$(PATH):/more' },
    ];
    const ports = [{ containerPort: 53 }, { containerPort: 53, protocol: 'UDP' }];
    expect(podWarnings(inContainer({ env, ports, resources: { limits: { memory: '500M' } } }))).toEqual([]);
  });

  test.each<{ why: string; spec: object; warning: string }>([
    {
      why: 'for a deprecated node label',
      spec: { nodeSelector: { 'beta.kubernetes.io/os': 'linux' } },
      warning: 'spec.nodeSelector[beta.kubernetes.io/os]: deprecated since v1.14; use "kubernetes.io/os" instead',
    },
    {
      why: 'for an environment variable that overrides another',
      spec: inContainer({
        env: [
          { name: 'MODE', value: 'a' },
          { name: 'MODE', value: 'b' },
        ],
      }),
      warning: 'spec.containers[0].env[1]: hides previous definition of "MODE", which may be dropped when using apply',
    },
    {
      why: 'for a duplicate port',
      spec: inContainer({
        ports: [
          { containerPort: 80, name: 'a' },
          { containerPort: 80, name: 'b' },
        ],
      }),
      warning: 'spec.containers[0].ports[1]: duplicate port definition with spec.containers[0].ports[0]',
    },
    {
      why: 'for a fractional number of bytes of memory',
      spec: inContainer({ resources: { requests: { memory: '0' }, limits: { memory: '500m' } } }),
      warning:
        'spec.containers[0].resources.limits[memory]: fractional byte value "500m" is invalid, must be an integer',
    },
    {
      why: 'for a pull secret without a name',
      spec: { imagePullSecrets: [{ name: '' }] },
      warning: 'spec.imagePullSecrets[0].name: invalid empty name ""',
    },
  ])('$why', ({ spec, warning }) => {
    expect(podWarnings(spec)).toEqual([warning]);
  });

  test('for an annotation that a field has replaced', () => {
    const key = 'container.apparmor.security.beta.kubernetes.io/web';
    expect(podWarnings({}, { [key]: 'unconfined' })).toEqual([
      `metadata.annotations[${key}]: deprecated since v1.30; use the "appArmorProfile" field instead`,
    ]);
  });
});

test('a Service may prefer nearby pods', () => {
  const spec = { type: 'LoadBalancer', ports: [{ port: 80 }], trafficDistribution: 'PreferSameZone' };
  const body = { metadata: { name: 'a', namespace: 'b' }, spec };
  expect(createErrors(service, body)).toEqual([]);
  expect(objectWarnings(service, createdObject(service, body))).toEqual([]);
});
