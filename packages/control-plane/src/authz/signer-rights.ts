import { forbidden } from '@berth/api';
import type { AdmissionRequest } from '@berth/registry';
import type { Authorize } from './access.ts';

const what = {
  approve: 'approve requests with',
  attest: 'attest for',
  sign: 'sign requests with',
} as const;

/** Requires the verb on the signer, either by its name or for its whole domain. */
export async function requireSignerPermission(
  authorize: Authorize,
  { context: { requester }, kind: { group, plural }, name }: AdmissionRequest,
  verb: keyof typeof what,
  signerName: string,
): Promise<void> {
  const domain = `${signerName.split('/', 1)[0]}/*`;
  for (const signer of [signerName, domain]) {
    const resource = { group, version: 'v1', plural: 'signers', name: signer };
    if ((await authorize(requester, { verb, path: '', resource })).allowed) return;
  }
  throw forbidden(
    { group, resource: plural },
    name.name,
    `user not permitted to ${what[verb]} signerName ${JSON.stringify(signerName)}`,
  );
}
