import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind } from '../../kind/kind.ts';
import { ageColumn, nameColumn } from '../../kind/table-column.ts';
import { type ObjectMeta, objectMeta } from '../../meta/v1/object-meta.ts';
import { filled } from '../../schema/field.ts';
import { nested } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { type ResourceClaimSpec, resourceClaimSpec } from './resource-claim.ts';

export interface ResourceClaimTemplateSpec {
  readonly metadata?: ObjectMeta;
  readonly spec: ResourceClaimSpec;
}

const resourceClaimTemplateSpec: Message<ResourceClaimTemplateSpec> = message({
  name: 'resource.v1.ResourceClaimTemplateSpec',
  description: 'The template for the claims.',
  fields: {
    metadata: nested(1, 'Labels and annotations of the claims.', objectMeta),
    spec: filled(nested(2, 'The spec of the claims.', resourceClaimSpec)),
  },
});

export interface ResourceClaimTemplate extends ApiObject {
  readonly spec: ResourceClaimTemplateSpec;
}

const resourceClaimTemplateMessage: Message<ResourceClaimTemplate> = message({
  name: 'resource.v1.ResourceClaimTemplate',
  description: 'A template from which a ResourceClaim is created for each pod that refers to it.',
  fields: {
    ...apiObjectFields,
    spec: filled(nested(2, 'The template for the claims.', resourceClaimTemplateSpec, { immutable: true })),
  },
});

export const resourceClaimTemplate: Kind<ResourceClaimTemplate> = kind({
  group: 'resource.k8s.io',
  version: 'v1',
  kind: 'ResourceClaimTemplate',
  plural: 'resourceclaimtemplates',
  singular: 'resourceclaimtemplate',
  namespaced: true,
  message: resourceClaimTemplateMessage,
  verbs: allVerbs,
  subresources: [],
  deleteReturnsObject: true,
  nameError: checkDnsSubdomain,
  noEffect: 'ResourceClaims are not created from templates yet',
  columns: [nameColumn, ageColumn],
});
