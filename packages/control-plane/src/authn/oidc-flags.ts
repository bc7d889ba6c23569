import { type Flags, UsageError } from '@berth/flags';
import type { OidcSettings } from './oidc.ts';

/** Reads the OIDC flags. Returns undefined if no provider is configured. Throws a `UsageError`. */
export function oidcSettings(
  flags: Pick<Flags, 'text' | 'texts'>,
  { readFile }: { readFile(path: string): string },
): OidcSettings | undefined {
  const issuer = flags.text('oidc-issuer-url');
  const clientId = flags.text('oidc-client-id');
  if (issuer === undefined) {
    if (clientId !== undefined) throw new UsageError('--oidc-client-id needs --oidc-issuer-url');
    return undefined;
  }
  if (!URL.canParse(issuer) || new URL(issuer).protocol !== 'https:')
    throw new UsageError(`--oidc-issuer-url must look like "https://id.example.org", got ${JSON.stringify(issuer)}`);
  if (clientId === undefined) throw new UsageError('--oidc-issuer-url needs --oidc-client-id');
  const usernameClaim = flags.text('oidc-username-claim') ?? 'sub';
  const prefix = flags.text('oidc-username-prefix') ?? (usernameClaim === 'email' ? '-' : `${issuer}#`);
  const groupsClaim = flags.text('oidc-groups-claim');
  const caFile = flags.text('oidc-ca-file');
  return {
    issuer,
    clientId,
    usernameClaim,
    usernamePrefix: prefix === '-' ? '' : prefix,
    ...(groupsClaim === undefined ? {} : { groupsClaim }),
    groupsPrefix: flags.text('oidc-groups-prefix') ?? '',
    requiredClaims: Object.fromEntries(flags.texts('oidc-required-claim').map(claimOf)),
    ...(caFile === undefined ? {} : { ca: readFile(caFile) }),
  };
}

function claimOf(text: string): readonly [string, string] {
  const at = text.indexOf('=');
  if (at > 0) return [text.slice(0, at), text.slice(at + 1)];
  throw new UsageError(`--oidc-required-claim must look like "hd=example.org", got ${JSON.stringify(text)}`);
}
