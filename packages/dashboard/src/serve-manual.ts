import { preview } from 'vite';
import { builtPage, manual } from './built-page.ts';

// The program of `npm run docs`.
process.stdout.write('Building the manual if it has changed, which takes up to a minute.\n');
const server = await preview({
  configFile: false,
  appType: 'mpa',
  base: '/dashboard/manual/',
  build: { outDir: await builtPage(manual) },
  preview: { host: '127.0.0.1' },
});
server.printUrls();
