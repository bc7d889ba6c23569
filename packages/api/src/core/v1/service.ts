import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, proxySubresource, statusSubresource } from '../../kind/kind.ts';
import { filled } from '../../schema/field.ts';
import { nested } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsLabel } from '../../text/name-format.ts';
import { serviceColumns } from './service-columns.ts';
import { checkServiceUpdate, keepAllocated, prepareService } from './service-lifecycle.ts';
import { type ServiceSpec, serviceSpec } from './service-spec.ts';
import { type ServiceStatus, serviceStatus } from './service-status.ts';
import { checkServiceAnnotations, checkServiceStatus, warnOfService } from './service-validation.ts';

export interface Service extends ApiObject {
  readonly spec: ServiceSpec;
  readonly status?: ServiceStatus;
}

const serviceMessage: Message<Service> = message({
  name: 'core.v1.Service',
  description: 'A stable IP address and DNS name for a set of pods.',
  fields: {
    ...apiObjectFields,
    spec: filled(nested(2, 'The ports, selector and type of the Service.', serviceSpec)),
    status: nested(3, 'The observed state of the Service.', serviceStatus, { default: {} }),
  },
  check: checkServiceAnnotations,
  warn: warnOfService,
});

export const service: Kind<Service> = kind({
  group: '',
  version: 'v1',
  kind: 'Service',
  plural: 'services',
  singular: 'service',
  shortNames: ['svc'],
  categories: ['all'],
  namespaced: true,
  message: serviceMessage,
  verbs: allVerbs,
  subresources: [statusSubresource, proxySubresource('ServiceProxyOptions')],
  createdByUpdate: true,
  deleteReturnsObject: true,
  nameError: checkDnsLabel,
  prepareForCreate: prepareService,
  prepareForUpdate: keepAllocated,
  checkUpdate: checkServiceUpdate,
  checkClientStatus: checkServiceStatus,
  columns: serviceColumns,
  selectableFields: { 'spec.clusterIP': ({ spec }) => spec.clusterIP, 'spec.type': ({ spec }) => spec.type },
});
