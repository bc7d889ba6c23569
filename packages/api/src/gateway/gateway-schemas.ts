import type { CustomSchema } from '../custom/custom-schema.ts';
import { gatewayGroup } from './gateway-objects.ts';
import {
  anyText,
  choice,
  conditions,
  controllerName,
  described,
  dnsName,
  group,
  hostname,
  integer,
  keyedList,
  kind,
  list,
  map,
  namespace,
  object,
  objectName,
  options,
  port,
  referenceTo,
  type SchemaFields,
  text,
  typedReference,
  unionRules,
  withDefault,
  withRules,
} from './shared-schemas.ts';

/** A status that shows the conditions as pending until a controller writes it. */
function pendingStatus(types: readonly string[], fields: SchemaFields): CustomSchema {
  const pending = types.map((type) => ({
    lastTransitionTime: '1970-01-01T00:00:00Z',
    message: 'Waiting for controller',
    reason: 'Pending',
    status: 'Unknown',
    type,
  }));
  return withDefault(object({ conditions: withDefault(conditions, pending), ...fields }), { conditions: pending });
}

export const gatewayClassSpec: CustomSchema = object(
  {
    controllerName: withRules(described('The controller that implements the class.', controllerName), {
      'field is immutable': 'self == oldSelf',
    }),
    description: text(0, 64),
    parametersRef: typedReference({ namespace }),
  },
  'controllerName',
);

export const gatewayClassStatus: CustomSchema = pendingStatus(['Accepted'], {
  supportedFeatures: keyedList('name', object({ name: anyText }, 'name'), 64),
});

const requirement = object(
  { key: anyText, operator: anyText, values: { type: 'array', items: anyText } },
  'key',
  'operator',
);
const selector: CustomSchema = {
  ...object({
    matchLabels: { type: 'object', additionalProperties: anyText },
    matchExpressions: { type: 'array', items: requirement },
  }),
  'x-kubernetes-map-type': 'atomic',
};

function allowedNamespaces(from: string, ...others: readonly string[]): CustomSchema {
  return withDefault(object({ from: withDefault(choice(from, ...others), from), selector }), { from });
}

const routeKinds = list(object({ group: withDefault(group, gatewayGroup), kind }, 'kind'), 8);
const secretReference = referenceTo('', 'Secret');

const listenerTls = withRules(
  object({
    mode: withDefault(choice('Terminate', 'Passthrough'), 'Terminate'),
    certificateRefs: list(secretReference, 64),
    options,
  }),
  {
    'the mode Terminate requires certificateRefs or options':
      "self.mode != 'Terminate' || (has(self.certificateRefs) && size(self.certificateRefs) > 0) || (has(self.options) && size(self.options) > 0)",
  },
);

const listener = withRules(
  object(
    {
      name: dnsName,
      hostname: described('Limits the listener to a host name. The first label can be *.', hostname),
      port,
      protocol: described('HTTP, HTTPS, TLS, TCP or UDP.', text(1, 255)),
      tls: listenerTls,
      allowedRoutes: withDefault(
        described(
          'The routes that may attach to the listener.',
          object({ namespaces: allowedNamespaces('Same', 'All', 'Selector'), kinds: routeKinds }),
        ),
        { namespaces: { from: 'Same' } },
      ),
    },
    'name',
    'port',
    'protocol',
  ),
  {
    'tls must not be set for HTTP, TCP and UDP': "!has(self.tls) || !(self.protocol in ['HTTP', 'TCP', 'UDP'])",
    'tls.mode must be Terminate for HTTPS':
      "self.protocol != 'HTTPS' || !has(self.tls) || self.tls.mode == 'Terminate'",
    'tls is required for the protocol TLS': "self.protocol != 'TLS' || has(self.tls)",
    'hostname must not be set for TCP and UDP': "!has(self.hostname) || !(self.protocol in ['TCP', 'UDP'])",
  },
);

const listeners = withRules(described('The ports and host names to serve.', keyedList('name', listener, 64, 1)), {
  'two listeners must differ in port, protocol or hostname':
    "self.all(a, self.exists_one(b, a.port == b.port && a.protocol == b.protocol && a.?hostname.orValue('') == b.?hostname.orValue('')))",
});

const listenerStatus = { name: dnsName, supportedKinds: routeKinds, attachedRoutes: integer(), conditions };
const listenerStatuses = keyedList('name', object(listenerStatus, 'name', 'attachedRoutes', 'conditions'), 64);
const addressType = withDefault(text(1, 253), 'IPAddress');

const clientValidation = object({
  validation: object(
    {
      caCertificateRefs: list(typedReference({ namespace }), 16, 1),
      mode: withDefault(choice('AllowValidOnly', 'AllowInsecureFallback'), 'AllowValidOnly'),
    },
    'caCertificateRefs',
  ),
});

export const gatewaySpec: CustomSchema = object(
  {
    gatewayClassName: described('The name of the GatewayClass.', objectName),
    listeners,
    addresses: list(object({ type: addressType, value: text(0, 253) }), 16),
    allowedListeners: described(
      'The ListenerSets that may add listeners.',
      object({ namespaces: allowedNamespaces('None', 'All', 'Selector', 'Same') }),
    ),
    infrastructure: object({
      annotations: options,
      labels: map(text(0, 63, '^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$'), 8),
      parametersRef: typedReference(),
    }),
    tls: object({
      backend: object({ clientCertificateRef: secretReference }),
      frontend: object(
        {
          default: clientValidation,
          perPort: keyedList('port', object({ port, tls: clientValidation }, 'port', 'tls'), 64),
        },
        'default',
      ),
    }),
  },
  'gatewayClassName',
  'listeners',
);

export const gatewayStatus: CustomSchema = pendingStatus(['Accepted', 'Programmed'], {
  addresses: list(object({ type: addressType, value: text(1, 253) }, 'value'), 16),
  attachedListenerSets: integer(),
  listeners: listenerStatuses,
});

export const listenerSetSpec: CustomSchema = object(
  { parentRef: referenceTo(gatewayGroup, 'Gateway'), listeners },
  'parentRef',
  'listeners',
);

export const listenerSetStatus: CustomSchema = pendingStatus(['Accepted', 'Programmed'], {
  listeners: listenerStatuses,
});

export const referenceGrantSpec: CustomSchema = object(
  {
    from: described(
      'The kinds and namespaces that may refer to objects in this namespace.',
      list(object({ group, kind, namespace }, 'group', 'kind', 'namespace'), 16, 1),
    ),
    to: described(
      'The objects that they may refer to.',
      list(object({ group, kind, name: objectName }, 'group', 'kind'), 16, 1),
    ),
  },
  'from',
  'to',
);

const alternativeName = withRules(
  object({ type: choice('Hostname', 'URI'), hostname, uri: text(1, 253) }, 'type'),
  unionRules({ Hostname: 'hostname', URI: 'uri' }),
);

export const backendTlsPolicySpec: CustomSchema = object(
  {
    targetRefs: list(typedReference({ sectionName: dnsName }), 16, 1),
    validation: withRules(
      object(
        {
          hostname: dnsName,
          caCertificateRefs: list(typedReference(), 8),
          wellKnownCACertificates: text(1, 253),
          subjectAltNames: list(alternativeName, 5),
        },
        'hostname',
      ),
      {
        'exactly one of caCertificateRefs and wellKnownCACertificates is required':
          '(has(self.caCertificateRefs) && size(self.caCertificateRefs) > 0) != has(self.wellKnownCACertificates)',
      },
    ),
    options,
  },
  'targetRefs',
  'validation',
);
