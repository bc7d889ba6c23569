import type { ApiObject } from '../../kind/api-object.ts';
import { allVerbs, type KindRules, statusSubresource } from '../../kind/kind.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';

type SharedRule = 'group' | 'version' | 'verbs' | 'subresources' | 'jsonOnly' | 'nameError' | 'runsOnce';

interface OperationRules extends Pick<KindRules<ApiObject>, SharedRule> {
  prepareForCreate(object: { status?: object }): void;
}

/** What the kinds of all operations share. Each object asks for one run, whose progress is in its status. */
export const operationRules: OperationRules = {
  group: 'berth.dev',
  version: 'v1',
  verbs: allVerbs,
  subresources: [statusSubresource],
  jsonOnly: true,
  nameError: checkDnsSubdomain,
  runsOnce: true,
  prepareForCreate: (object) => {
    object.status = {};
  },
};
