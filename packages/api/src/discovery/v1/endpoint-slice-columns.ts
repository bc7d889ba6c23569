import { ageColumn, type Column, nameColumn, textColumn } from '../../kind/table-column.ts';
import type { EndpointSlice } from './endpoint-slice.ts';

const displayedMax = 3;

export const endpointSliceColumns: readonly Column<EndpointSlice>[] = [
  nameColumn,
  textColumn('AddressType', 'The type of the addresses.', ({ addressType }) => addressType),
  textColumn('Ports', 'Ports of every endpoint.', ({ ports = [] }) =>
    shortList(ports.map(({ port }) => (port === undefined ? '*' : String(port)))),
  ),
  textColumn('Endpoints', 'Addresses of the endpoints.', ({ endpoints = [] }) =>
    shortList(endpoints.flatMap(({ addresses }) => addresses)),
  ),
  ageColumn,
];

function shortList(texts: readonly string[]): string {
  if (texts.length === 0) return '<unset>';
  const displayed = texts.slice(0, displayedMax).join(',');
  return texts.length > displayedMax ? `${displayed} + ${texts.length - displayedMax} more...` : displayed;
}
