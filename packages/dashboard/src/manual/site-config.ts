import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { DefaultTheme, UserConfig } from 'vitepress';
import { navigationOf } from './manual-pages.ts';

/** The configuration of VitePress for the pages in `directory`. */
export function siteConfig(directory: string): UserConfig<DefaultTheme.Config> {
  return {
    title: 'Berth',
    description: 'The manual of Berth',
    base: '/dashboard/manual/',
    head: [['link', { rel: 'icon', href: '/dashboard/manual/mark.svg' }]],
    ignoreDeadLinks: 'localhostLinks',
    markdown: {
      // Git hosting sites make these anchors, and know no attributes in braces.
      anchor: {
        slugify: (text) =>
          text
            .toLowerCase()
            .replaceAll(/[^\p{Letter}\p{Number} _-]/gu, '')
            .replaceAll(' ', '-'),
      },
      attrs: false,
      linkify: false,
      config({ renderer: { rules }, utils }) {
        // Vue would take `<name>` for an element, and `{{` for an expression.
        const escaped = (text = ''): string => utils.escapeHtml(text).replaceAll('{', '&#123;');
        rules['html_inline'] = (tokens, at) => (tokens[at]?.content === '<br>' ? '<br>' : escaped(tokens[at]?.content));
        rules['code_inline'] = (tokens, at) => `<code v-pre>${utils.escapeHtml(tokens[at]?.content ?? '')}</code>`;
      },
    },
    themeConfig: {
      logo: '/mark.svg',
      sidebar: navigationOf(readFileSync(join(directory, 'index.md'), 'utf8')),
      outline: 'deep',
      search: {
        provider: 'local',
        options: {
          detailedView: true,
          // Most readers are users, so pages for developers and the changelog would only hide their results.
          _render: (text, env, markdown) =>
            /^(?:internals\/|project\/(?!glossary))/.test(env.relativePath) ? '' : markdown.renderAsync(text, env),
        },
      },
    },
    // The default IDs depend on where the libraries are installed, so a release would not be reproducible.
    vue: { features: { componentIdGenerator: (_path, source, _isProduction, hash) => hash(source) } },
    vite: { logLevel: 'warn', build: { license: { fileName: 'licences.md' }, chunkSizeWarningLimit: 2_000 } },
  };
}
