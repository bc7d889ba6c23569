import type { IsLiteral } from '@berth/api';
import type { ComposeValue } from '../document/compose-value.ts';
import type { Fields } from '../document/fields.ts';
import { baseName } from '../syntax/file-path.ts';
import { commandOf } from './commands.ts';
import { contentOf } from './contents.ts';
import { type Conversion, literalText } from './object-parts.ts';

/** Tells which values of a stack's objects are written in its Compose files, so that a diff can show them. */
export function literalValues(conversion: Conversion): IsLiteral {
  const services = [...conversion.project.services.values()];
  const pairs = (key: string, escaped: (text: string) => string): ReadonlySet<string> =>
    new Set(
      services
        .flatMap((fields) => fields.pairs(key))
        .flatMap(([name, text, at]) => (text === undefined || at.variables ? [] : `${name}=${escaped(text)}`)),
    );
  const known = { variable: pairs('environment', literalText), label: pairs('labels', String) };
  const commands = new Set(services.flatMap(literalCommands));
  const configs = literalConfigs(conversion);
  return (value) => {
    if (value.kind === 'command') return commands.has(value.words.join(' '));
    if (value.kind === 'config') return configs.includes(value.name);
    return known[value.kind].has(`${value.name}=${value.text}`);
  };
}

function isLiteral(value: ComposeValue | undefined): boolean {
  return value?.kind === 'list' ? value.items.every(isLiteral) : value?.kind === 'text' && !value.at.variables;
}

/** Each command with spaces between its words. */
function literalCommands(fields: Fields): readonly string[] {
  const entries = ['entrypoint', 'command'].flatMap((key) =>
    isLiteral(fields.find(key)) ? (commandOf(fields, key) ?? []).join(' ') : [],
  );
  const check = fields.fields('healthcheck');
  const words = check && isLiteral(check.find('test')) ? check.texts('test').map(({ text }) => text) : [];
  const test = words.join(' ').replace(/^CMD(?:-SHELL)? /, '');
  return [...entries, test, `/bin/sh -c ${test}`].flatMap((text) => [text, literalText(text)]);
}

/** The keys of the configs that contain no variable, and are not environment files themselves. */
function literalConfigs(conversion: Conversion): readonly string[] {
  const configs = conversion.project.top.fields('configs');
  return (configs?.names ?? []).flatMap((name) => {
    const config = configs?.fields(name);
    const file = config?.text('file');
    const isShown = file === undefined ? isLiteral(config?.find('content')) : !/\benv\b/.test(baseName(file));
    return isShown ? contentOf('configs', name, conversion).key : [];
  });
}
