import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The directory of the `berth` launcher: a checkout or the installed npm package. Ends with a slash. */
export const installationDirectory: string = fileURLToPath(new URL('../../../', import.meta.url));
/** An installed package runs compiled code; a checkout runs its sources. */
export const isInstalled: boolean = new URL('.', import.meta.url).pathname.endsWith('/lib/');

/** The path of the `berth` launcher, for starting processes that outlive this one. */
export const berthProgram: string = `${installationDirectory}berth`;

/**
 * In a checkout, the local cluster is stored in the checkout. An installed package uses the home directory, because an
 * upgrade replaces the package directory.
 */
export const defaultDevDirectory: string = join(isInstalled ? homedir() : installationDirectory, '.berth/dev');

const devOverride = process.env['BERTH_DEV_DIR'];

/** The directory of the local cluster. */
export const localClusterDirectory: string = resolve(devOverride || defaultDevDirectory);

/** The kubeconfigs of running forks. They are beside the local cluster, whose removal must not affect them. */
export const forksDirectory: string = devOverride
  ? `${resolve(devOverride)}-forks`
  : join(defaultDevDirectory, '../forks');

/** The commands to suggest in messages. */
export const typed: { readonly berth: string; readonly up: string; readonly down: string } = isInstalled
  ? { berth: 'berth', up: 'berth dev up', down: 'berth dev down' }
  : { berth: './berth', up: 'npm run up', down: 'npm run down' };
