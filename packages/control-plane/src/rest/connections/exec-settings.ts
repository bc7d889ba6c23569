import { ApiError, badRequest, type Pod } from '@berth/api';
import { stackServiceOf } from '@berth/api/stack';
import { type Query, queryFlag, queryText } from '@berth/registry';
import type { ExecSettings } from '../../http/stream-port.ts';

/** The parameters that Berth adds to `pods/exec`. Undefined if the request has none of them. */
export function execSettingsOf(query: Query, pod: Pod, container: string): ExecSettings | undefined {
  if (['env', 'workdir', 'user', 'detach', 'top'].every((name) => query[name] === undefined)) return undefined;
  if (stackServiceOf(pod.metadata.labels) === undefined)
    throw badRequest('the parameters env, workdir, user, detach and top apply only to the pods of a stack');
  const user = queryText(query, 'user') ?? '';
  if (user !== '' && hasFixedUser(pod, container))
    throw new ApiError(
      'Forbidden',
      `the spec of the container ${container} sets its user, which a policy may require; \`berth stack run --user\` starts a new container as ${user}`,
    );
  return {
    environment: [query['env'] ?? []].flat(),
    workingDirectory: queryText(query, 'workdir') ?? '',
    user,
    isDetached: queryFlag(query, 'detach') === true,
    listsProcesses: queryFlag(query, 'top') === true,
  };
}

/** Admission has seen these fields, and would not see the user of a command. */
function hasFixedUser({ spec }: Pod, name: string): boolean {
  const container = spec.containers.find((each) => each.name === name);
  if (container === undefined) return true;
  const { runAsGroup, runAsNonRoot, runAsUser } = { ...spec.securityContext, ...container.securityContext };
  return Boolean(runAsNonRoot || runAsUser || runAsGroup);
}
