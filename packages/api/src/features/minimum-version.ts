import { isVersionAtLeast } from '../text/version-number.ts';

/** The version in `package.json`. */
export const releaseVersion = '0.7.0';
/** The previous minor release. It is the oldest that runs beside this one. */
export const minimumVersion = '0.6.0';

/** The command states its version in this request header, and the server then answers with its own. */
export const versionHeader = 'berth-version';

/** Why this release does not work with a peer, such as `the agent of node n1`. Undefined if it does. */
export function versionRefusal(peer: string, version: string | undefined): string | undefined {
  if (typeof version === 'string' && isVersionAtLeast(version, minimumVersion)) return undefined;
  const found = typeof version === 'string' ? `has the version ${version.slice(0, 40)}` : 'is of an earlier release';
  return `Berth ${releaseVersion} works only with ${minimumVersion} or later, but ${peer} ${found}: upgrade it`;
}
