import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn } from '../../kind/table-column.ts';
import { type Condition, condition } from '../../meta/v1/condition.ts';
import { list, nested, texts } from '../../schema/field-builder.ts';
import { atomicList, mergedBy } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { cidr } from '../../schema/text-formats.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';

export interface ServiceCIDRSpec {
  readonly cidrs?: readonly string[];
}

const serviceCIDRSpec: Message<ServiceCIDRSpec> = message({
  name: 'networking.v1.ServiceCIDRSpec',
  description: 'The IP ranges for Services.',
  fields: {
    cidrs: texts(1, 'The IP ranges in CIDR notation.', {
      ...atomicList,
      immutable: true,
      each: { format: cidr },
      itemsMax: 2,
    }),
  },
});

export interface ServiceCIDRStatus {
  readonly conditions?: readonly Condition[];
}

const serviceCIDRStatus: Message<ServiceCIDRStatus> = message({
  name: 'networking.v1.ServiceCIDRStatus',
  description: 'The observed state of a ServiceCIDR.',
  fields: {
    conditions: list(1, 'The current conditions.', condition, mergedBy('type')),
  },
});

export interface ServiceCIDR extends ApiObject {
  readonly spec?: ServiceCIDRSpec;
  readonly status?: ServiceCIDRStatus;
}

const serviceCIDRMessage: Message<ServiceCIDR> = message({
  name: 'networking.v1.ServiceCIDR',
  description: 'A range of IP addresses for the cluster IPs of Services.',
  fields: {
    ...apiObjectFields,
    spec: nested(2, 'The IP ranges in CIDR notation.', serviceCIDRSpec, { default: {} }),
    status: nested(3, 'The observed state of the ranges.', serviceCIDRStatus, { default: {} }),
  },
});

export const serviceCidr: Kind<ServiceCIDR> = kind({
  group: 'networking.k8s.io',
  version: 'v1',
  kind: 'ServiceCIDR',
  plural: 'servicecidrs',
  singular: 'servicecidr',
  namespaced: false,
  message: serviceCIDRMessage,
  verbs: allVerbs,
  subresources: [statusSubresource],
  nameError: checkDnsSubdomain,
  noEffect: "Services get addresses only from the cluster's initial range, the ServiceCIDR named kubernetes",
  prepareForCreate: (object) => {
    object.status = {};
  },
  columns: [
    nameColumn,
    textColumn('CIDRs', 'The IP ranges in CIDR notation.', ({ spec }) => (spec?.cidrs ?? []).join(',')),
    ageColumn,
  ],
});
