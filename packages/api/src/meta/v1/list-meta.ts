import { int64, text } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';

export interface ListMeta {
  readonly selfLink?: string;
  readonly resourceVersion?: string;
  readonly continue?: string;
  readonly remainingItemCount?: number;
}

export const listMeta: Message<ListMeta> = message({
  name: 'meta.v1.ListMeta',
  description: 'The metadata of a list.',
  fields: {
    selfLink: text(1, 'Deprecated and unused.'),
    resourceVersion: text(2, 'The revision at which the list is consistent. A watch can start from it.'),
    continue: text(3, 'The token to send as a query parameter for the next page. Empty on the last page.'),
    remainingItemCount: int64(4, 'The number of items after this page.', { keepZero: true }),
  },
});
