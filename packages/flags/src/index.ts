export { Flags, type FlagTable, type ListenAddress, UsageError, usageText } from './flag-reader.ts';
