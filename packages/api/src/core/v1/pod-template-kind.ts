import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers } from '../../kind/kind.ts';
import { nameColumn, orNone, textColumn } from '../../kind/table-column.ts';
import { nested } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { type PodTemplateSpec, podTemplateSpec } from './pod-template.ts';

export interface PodTemplate extends ApiObject {
  readonly template?: PodTemplateSpec;
}

const podTemplateMessage: Message<PodTemplate> = message({
  name: 'core.v1.PodTemplate',
  description: 'A pod template that is stored as its own object.',
  fields: {
    ...apiObjectFields,
    template: nested(2, 'The template for creating pods.', podTemplateSpec, { default: {} }),
  },
});

export const podTemplate: Kind<PodTemplate> = kind({
  group: '',
  version: 'v1',
  kind: 'PodTemplate',
  plural: 'podtemplates',
  singular: 'podtemplate',
  namespaced: true,
  message: podTemplateMessage,
  verbs: allVerbs,
  subresources: [],
  deleteReturnsObject: true,
  nameError: checkDnsSubdomain,
  specChanged: specDiffers,
  columns: [
    nameColumn,
    textColumn('Containers', 'Names of the containers.', ({ template }) =>
      (template?.spec?.containers ?? []).map(({ name }) => name).join(','),
    ),
    textColumn('Images', 'Images of the containers.', ({ template }) =>
      (template?.spec?.containers ?? []).map(({ image = '' }) => image).join(','),
    ),
    textColumn('Pod Labels', 'Labels of the pods.', ({ template }) =>
      orNone(
        Object.entries(template?.metadata?.labels ?? {})
          .map(([name, value]) => `${name}=${value}`)
          .join(','),
      ),
    ),
  ],
});
