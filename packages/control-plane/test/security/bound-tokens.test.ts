import { expect, test } from 'vitest';
import { type AccountAuthenticationOptions, accountAuthentication } from '../../src/authn/account-authentication.ts';
import type { AccountClaims } from '../../src/authn/service-account-tokens.ts';

const named = { name: 'x', uid: 'first' };
const bound = {
  nothing: {},
  'a pod': { pod: named, node: named },
  'a secret': { secret: named },
  'a node': { node: named },
};

/** Verifies a token with these claims while the object of one resource has another uid or is missing. */
async function isAccepted(claims: Partial<AccountClaims>, changed: string, uid: string | undefined): Promise<boolean> {
  const objectOf = (resource: string) => {
    if (resource !== changed) return { metadata: named };
    return uid === undefined ? undefined : { metadata: { uid } };
  };
  const verified = { id: '1', audiences: ['api'], claims: { namespace: 'shop', serviceaccount: named, ...claims } };
  const judge = accountAuthentication({
    cache: { of: ({ resource }: { readonly resource: string }) => ({ get: () => objectOf(resource) }) },
    tokens: { issuer: 'api', verify: async () => verified },
    newest: async () => undefined,
  } as unknown as AccountAuthenticationOptions);
  return (await judge('token'))?.kind === 'accepted';
}

test.each([
  ['nothing', ['serviceaccounts']],
  ['a pod', ['serviceaccounts', 'pods']],
  ['a secret', ['serviceaccounts', 'secrets']],
  ['a node', ['serviceaccounts', 'nodes']],
] as const)(
  'a token that is bound to %s is invalidated only when its %j is deleted or recreated',
  async (to, wanted) => {
    for (const uid of [undefined, 'second']) {
      const ending: string[] = [];
      for (const resource of ['serviceaccounts', 'pods', 'secrets', 'nodes'])
        if (!(await isAccepted(bound[to], resource, uid))) ending.push(resource);
      expect(ending).toEqual(wanted);
    }
  },
);
