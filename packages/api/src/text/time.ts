// Times are RFC 3339 strings in the API, and milliseconds since the Unix epoch internally.

const dayMs = 86_400_000;
/** The range of Temporal, on either side of the epoch. */
const epochSecondsMax = 8.64e12;
const shape = /^(.{10})[Tt](.{8})(?:[.,]([0-9]{1,9})[0-9]*)?(?:[Zz]|([+-])([01][0-9]|2[0-3]):([0-5][0-9]))$/;

/** `2006-01-02T15:04:05Z`: what `metav1.Time` fields hold. Fractions of a second are cut off. */
export function formatTime(wallMs: number): string {
  const seconds = Math.floor(wallMs / 1000);
  if (seconds !== lastFormatted.seconds) lastFormatted = { seconds, text: `${formatSeconds(seconds)}Z` };
  return lastFormatted.text;
}

/** Nearly every write formats the current second. */
let lastFormatted = { seconds: Number.NaN, text: '' };

/** `2006-01-02T15:04:05.000000Z`: what `metav1.MicroTime` fields hold. */
export function formatMicroTime(wallMs: number): string {
  const seconds = Math.floor(wallMs / 1000);
  const micros = Math.min(999_999, Math.round((wallMs - seconds * 1000) * 1000));
  return `${formatSeconds(seconds)}.${String(micros).padStart(6, '0')}Z`;
}

const formattedShape =
  /^[0-9]{4}-(?:0[1-9]|1[0-2])-(?:0[1-9]|[12][0-9]|3[01])T(?:[01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9]Z$/;

/** Whether the text is a valid time as `formatTime` writes it. Much faster than parsing and formatting it again. */
export function isFormattedTime(text: string): boolean {
  return formattedShape.test(text) && digitsAt(text, 8) <= daysIn(yearOf(text), digitsAt(text, 5));
}

/** The value of two digits. */
function digitsAt(text: string, at: number): number {
  return (text.charCodeAt(at) - 48) * 10 + text.charCodeAt(at + 1) - 48;
}

function yearOf(text: string): number {
  return digitsAt(text, 0) * 100 + digitsAt(text, 2);
}

/** Milliseconds since the epoch, possibly fractional; undefined if the string is not an RFC 3339 time. */
export function parseTime(text: string): number | undefined {
  if (isFormattedTime(text)) return formattedMs(text);
  const [, date, clock, fraction = '', sign, offsetHours = '0', offsetMinutes = '0'] = shape.exec(text) ?? [];
  const local = `${date}T${clock}Z`;
  if (!isFormattedTime(local)) return undefined;
  const offsetMs = (Number(offsetHours) * 60 + Number(offsetMinutes)) * 60_000 * (sign === '-' ? -1 : 1);
  return formattedMs(local) - offsetMs + Number(fraction.padEnd(9, '0')) / 1_000_000;
}

/** Controllers read times in every pass, and this is much faster than Temporal. */
function formattedMs(text: string): number {
  const seconds = (digitsAt(text, 11) * 60 + digitsAt(text, 14)) * 60 + digitsAt(text, 17);
  return daysFromCivil(yearOf(text), digitsAt(text, 5), digitsAt(text, 8)) * dayMs + seconds * 1000;
}

function daysIn(year: number, month: number): number {
  if (month === 2) return (year % 4 === 0 && year % 100 !== 0) || year % 400 === 0 ? 29 : 28;
  return month === 4 || month === 6 || month === 9 || month === 11 ? 30 : 31;
}

/** A client can send any number. One that is no time gives a text that `parseTime` rejects, instead of an exception. */
function formatSeconds(epochSeconds: number): string {
  if (!(Math.abs(epochSeconds) <= epochSecondsMax)) return String(epochSeconds);
  return Temporal.Instant.fromEpochMilliseconds(epochSeconds * 1000)
    .toString()
    .slice(0, -1);
}

/** Days since 1970-01-01 of a date of the proleptic Gregorian calendar; years begin in March, so leap days come last. */
function daysFromCivil(year: number, month: number, day: number): number {
  const shiftedYear = month <= 2 ? year - 1 : year;
  const era = Math.floor(shiftedYear / 400);
  const yearOfEra = shiftedYear - era * 400;
  const dayOfYear = Math.floor((153 * (month > 2 ? month - 3 : month + 9) + 2) / 5) + day - 1;
  const dayOfEra = yearOfEra * 365 + Math.floor(yearOfEra / 4) - Math.floor(yearOfEra / 100) + dayOfYear;
  return era * 146_097 + dayOfEra - 719_468;
}
