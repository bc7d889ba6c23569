import { readFile } from 'node:fs/promises';
import { authenticationConfigurationMessage, type JwtAuthenticator, parseConfiguration } from '@berth/api';
import { readYaml } from '@berth/api/basics';
import { certificatesIn, RetryLoop, type World } from '@berth/world';
import type { Logger } from 'pino';
import type { OidcIssuers } from './oidc.ts';
import { flagIssuers, type OidcSettings } from './oidc-flags.ts';

/** The file of `--authentication-config`, with its valid text at the server's start. */
export interface IssuerFile {
  readonly path: string;
  readonly text: string;
}

const reloadMs = 5_000;

/** The issuers of the file and of the flags. Throws an `Error` that names the invalid field. */
export function parseIssuers(text: string, oidc: OidcSettings | undefined): readonly JwtAuthenticator[] {
  const { jwt = [] } = parseConfiguration(authenticationConfigurationMessage, text);
  // The part that would be ignored may be a restriction.
  const documents = readYaml(text, { depth: 10, entries: 10_000 });
  if (documents.length > 1) throw new Error(`found ${documents.length} YAML documents, expected one`);
  const duplicate = documents[0]?.duplicates[0];
  if (duplicate !== undefined) throw new Error(`duplicate field ${JSON.stringify(duplicate.path)}`);
  for (const [index, { issuer }] of jwt.entries()) {
    if (issuer.url === oidc?.issuer)
      throw new Error(`jwt[${index}].issuer.url: ${issuer.url} is also the --oidc-issuer-url; remove one of them`);
    if (issuer.certificateAuthority !== undefined && certificatesIn(issuer.certificateAuthority).length === 0)
      throw new Error(`jwt[${index}].issuer.certificateAuthority: found no certificate, expected PEM text`);
  }
  return [...flagIssuers(oidc), ...jwt];
}

/** Keeps the issuers equal to the last valid text of the file. Polling also notices a replaced link or mount. */
export function followIssuerFile(
  { path, text }: IssuerFile,
  oidc: OidcSettings | undefined,
  issuers: OidcIssuers,
  { log, world }: { readonly log: Logger; readonly world: World },
): Disposable {
  let applied = text;
  issuers.replace(parseIssuers(text, oidc));
  const reload = async (): Promise<void> => {
    const current = await readFile(path, 'utf8');
    if (current !== applied) {
      issuers.replace(parseIssuers(current, oidc));
      applied = current;
      log.info({ path }, 'reloaded the authentication configuration');
    }
    loop.requestAfter(reloadMs);
  };
  const loop = new RetryLoop('authenticationConfig', reload, { log, world, subject: path });
  loop.requestAfter(reloadMs);
  return loop;
}
