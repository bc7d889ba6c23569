import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind } from '../../kind/kind.ts';
import { ageColumn, nameColumn, numberColumn, textColumn } from '../../kind/table-column.ts';
import { bytesMap, flag, text, textMap } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { checkImmutableData, keepStoredEncoding } from './data-validation.ts';
import { fillSecret } from './secret-defaults.ts';
import { checkSecret, warnOfSecret } from './secret-validation.ts';

export interface Secret extends ApiObject {
  readonly data?: Readonly<Record<string, string>>;
  readonly type?: string;
  readonly stringData?: Readonly<Record<string, string>>;
  readonly immutable?: boolean;
}

const secretMessage: Message<Secret> = message({
  name: 'core.v1.Secret',
  description: 'A small amount of confidential data that pods read as files or environment variables.',
  fields: {
    ...apiObjectFields,
    data: bytesMap(2, 'Base64-encoded values by key.'),
    type: text(3, 'The type of the Secret. Some types require specific keys.', { default: 'Opaque', immutable: true }),
    stringData: textMap(4, 'Plain-text values by key. Write-only: they are merged into data.'),
    immutable: flag(5, 'Whether the data can no longer be changed.', { keepZero: true }),
  },
  fill: fillSecret,
  check: checkSecret,
  warn: warnOfSecret,
});

export const secret: Kind<Secret> = kind({
  group: '',
  version: 'v1',
  kind: 'Secret',
  plural: 'secrets',
  singular: 'secret',
  namespaced: true,
  message: secretMessage,
  verbs: allVerbs,
  subresources: [],
  nameError: checkDnsSubdomain,
  prepareForUpdate: (object, old) => keepStoredEncoding(object.data, old.data),
  checkUpdate: (next, old, errors) => checkImmutableData(next, old, ['data'], errors),
  columns: [
    nameColumn,
    textColumn('Type', 'The type of the Secret.', ({ type }) => type ?? ''),
    numberColumn('Data', 'Number of keys.', ({ data = {} }) => Object.keys(data).length),
    ageColumn,
  ],
  selectableFields: { type: ({ type }) => type },
});
