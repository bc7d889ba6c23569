import { defaultAmong, type Ingress, type IngressClass, resources } from '@berth/api';
import { ingressClassAnnotation } from '@berth/api/ingress';
import { decodeStored } from '../contract/stored-object.ts';
import { storageRange } from '../stored/resource-key.ts';
import type { AdmissionStep } from './admission-step.ts';

const defaultAnnotation = 'ingressclass.kubernetes.io/is-default-class';

/** A new Ingress that sets neither `ingressClassName` nor the legacy annotation gets the default IngressClass. */
export const defaultIngressClass: AdmissionStep = {
  name: 'default-ingress-class',
  appliesTo: ({ resource }, operation) => resource === resources.ingresses.resource && operation === 'create',
  async complete(draft, { additionalOps: { reader } }) {
    const spec = draft['spec'] as Ingress['spec'];
    if ((spec?.ingressClassName ?? draft.metadata.annotations?.[ingressClassAnnotation]) !== undefined) return;
    const { kvs } = await reader.range(storageRange(resources.ingressClasses));
    const classes = kvs.map((kv) => decodeStored<IngressClass>(kv));
    const newest = defaultAmong(classes, ({ metadata }) => metadata.annotations?.[defaultAnnotation] === 'true');
    if (newest !== undefined) draft['spec'] = { ...spec, ingressClassName: newest.metadata.name };
  },
};
