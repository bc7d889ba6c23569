import { deepEqual, labelSelectorTerms, printLabelRequirements, resources, type Service } from '@berth/api';
import { selectsWorkload } from '@berth/api/autoscaling';
import {
  earlierTargets,
  earlierTargetsAnnotation,
  earlierTargetsMax,
  targetPort,
  targetPortsAnnotation,
} from '@berth/api/rollout';
import type { AdmissionStep } from './admission-step.ts';
import { protectedWorkloads } from './config-retention.ts';

/** Records the target ports that an update replaces, for the workloads with automatic rollback behind the Service. */
export const portRetention: AdmissionStep = {
  name: 'port-retention',
  appliesTo: (kind, operation) => kind === resources.services && operation === 'update',
  async complete(draft, { before, context, name: { namespace = '' }, reader }) {
    const [old, service] = [before, draft] as unknown as readonly [Service, Service];
    const ports = service.spec?.ports ?? [];
    // A stack records its ports itself, also those that its pods do not declare.
    if (deepEqual(old.spec.ports ?? [], ports) || draft.metadata.annotations?.[targetPortsAnnotation]) return;
    const workloads = (await protectedWorkloads(reader, namespace)).filter((each) =>
      [old, service].some((form) => form.spec && selectsWorkload(form, each)),
    );
    const byNumber = Map.groupBy(old.spec.ports ?? [], ({ port }) => port);
    const byName = Map.groupBy(old.spec.ports ?? [], ({ name = '' }) => name);
    const targets = ports.map(({ name = '', port, protocol, targetPort: wanted }) => {
      const was = [...(byNumber.get(port) ?? []), ...(byName.get(name) ?? [])].find(
        (each) => each.protocol === protocol,
      );
      if (was === undefined) return [];
      return [
        ...workloads.map(({ spec }) => ({
          targetPort: was.targetPort,
          selector: printLabelRequirements(labelSelectorTerms(spec.selector)),
        })),
        ...earlierTargets(old.metadata).filter((each) => each.name === (was.name ?? '')),
      ].flatMap((each) => (each.targetPort === wanted ? [] : { ...each, name }));
    });
    const changedCount = targets.filter(({ length }) => length > 0).length;
    const kept = targets.flatMap((own) => own.slice(0, earlierTargetsMax / changedCount));
    const { [earlierTargetsAnnotation]: recorded, ...annotations } = draft.metadata.annotations ?? {};
    if (kept.length === 0 && recorded === undefined) return;
    draft.metadata = {
      ...draft.metadata,
      annotations: { ...annotations, [earlierTargetsAnnotation]: JSON.stringify(kept) },
    };
    for (const { metadata, spec } of workloads)
      for (const port of ports) {
        const number = targetPort(spec.template, port, service);
        if (number !== targetPort(spec.template, port))
          context.warn?.(
            `the pods of ${metadata.name} keep the target port ${number} until they declare the port ${port.targetPort}`,
          );
      }
  },
};
