import { badRequest, internalError, type Pod } from '@berth/api';

/**
 * Selects the requested container, the pod's default container, or its only one. Init and ephemeral containers must be
 * named.
 */
export function chosenContainer({ metadata, spec }: Pod, asked: string | undefined): string {
  const podName = metadata.name ?? '';
  const names = spec.containers.map((container) => container.name);
  const initNames = (spec.initContainers ?? []).map((container) => container.name);
  const debugNames = (spec.ephemeralContainers ?? []).map((container) => container.name);
  if (asked !== undefined) {
    if ([...names, ...initNames, ...debugNames].includes(asked)) return asked;
    throw badRequest(`container ${asked} is not valid for pod ${podName}`);
  }
  const annotated = metadata.annotations?.['kubectl.kubernetes.io/default-container'];
  if (annotated !== undefined && names.includes(annotated)) return annotated;
  const [only, ...others] = names;
  if (only === undefined) throw internalError(`pod ${podName} has no containers`);
  if (others.length === 0) return only;
  const initChoice = initNames.length === 0 ? '' : ` or one of the init containers: [${initNames.join(' ')}]`;
  throw badRequest(
    `a container name must be specified for pod ${podName}, choose one of: [${names.join(' ')}]${initChoice}`,
  );
}
