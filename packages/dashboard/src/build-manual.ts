import { checkoutDirectory, manual, replaceBuild } from './built-page.ts';
import { buildSite } from './manual/manual-site.ts';

// Builds the manual's site. It runs as a separate program: on the first request for the manual in a checkout, and when
// a package or image is built.
process.env['NODE_ENV'] = 'production';
await replaceBuild(manual, (fresh) => buildSite(checkoutDirectory, fresh));
