import { given, type JwtAuthenticator } from '@berth/api';
import { type Flags, UsageError } from '@berth/flags';

/** The settings of an external OpenID Connect provider. */
export interface OidcSettings {
  /** The `https://…` URL in the `iss` claim. */
  readonly issuer: string;
  /** The required audience of its tokens. */
  readonly clientId: string;
  readonly usernameClaim: string;
  readonly usernamePrefix: string;
  /** Absent: its users have no groups. */
  readonly groupsClaim?: string;
  readonly groupsPrefix: string;
  /** Claims that a token must have, with their values. */
  readonly requiredClaims: Readonly<Record<string, string>>;
  /** A PEM bundle. If absent, the system's CAs are used. */
  readonly ca?: string;
}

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

/** The entry of an AuthenticationConfiguration that the flags stand for, if they are set. */
export function flagIssuers(settings: OidcSettings | undefined): readonly JwtAuthenticator[] {
  if (settings === undefined) return [];
  const { ca, clientId, groupsClaim, groupsPrefix, issuer, requiredClaims, usernameClaim, usernamePrefix } = settings;
  return [
    {
      issuer: given({ url: issuer, audiences: [clientId], certificateAuthority: ca }),
      claimValidationRules: Object.entries(requiredClaims).map(([claim, requiredValue]) => ({ claim, requiredValue })),
      claimMappings: {
        username: { claim: usernameClaim, prefix: usernamePrefix },
        groups: given({ claim: groupsClaim, prefix: groupsPrefix }),
      },
    },
  ];
}

function claimOf(text: string): readonly [string, string] {
  const at = text.indexOf('=');
  if (at > 0) return [text.slice(0, at), text.slice(at + 1)];
  throw new UsageError(`--oidc-required-claim must look like "hd=example.org", got ${JSON.stringify(text)}`);
}
