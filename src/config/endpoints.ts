import { isIPv4, isIPv6 } from 'node:net';
import { domainToASCII } from 'node:url';

/** One address to dial. */
export interface Endpoint {
  readonly secure: boolean;
  /** Host name or address. An IPv6 address is written without brackets. */
  readonly host: string;
  readonly port: number;
  /** It is called without authentication, because it must not get the password. */
  readonly isAnonymous?: true;
}

/** One endpoint as it was written. A part that the text leaves out is undefined. */
export interface Address {
  readonly secure: boolean | undefined;
  readonly host: string;
  readonly port: number | undefined;
}

// A limit to what one start dials. No etcd cluster has more members; 5 to 7 are usual.
export const MOST_ENDPOINTS = 32;

// In characters. DNS allows 253. The time to convert an international name grows with the square of its length.
const LONGEST_HOST = 1_024;

// A part of a host name by RFC 1123, with the underscore that internal names often have.
const LABEL = /^[a-z0-9_]([a-z0-9_-]{0,61}[a-z0-9_])?$/i;

/** True for an IPv4 address, or a name that a resolver can look up. `10.0.0.256` is neither. */
function isHostName(text: string): boolean {
  const name = text.endsWith('.') ? text.slice(0, -1) : text;
  const labels = name.split('.');
  const isName = name.length <= 253 && labels.every((label) => LABEL.test(label));
  return isIPv4(text) || (isName && !/^[0-9]+$/.test(labels.at(-1) ?? ''));
}

// An invisible character must not decide which host is dialed. The conversion to ASCII drops it without a message.
const INTERNATIONAL =
  /^(?=.*[^ -~])((?!\p{Default_Ignorable_Code_Point})[\p{L}\p{M}\p{N}\p{S}._\u3002\uff0e\uff61-])+$/u;

/** Reads an IPv6 address. The zone gets the form of the system: a URI writes `%25` for the percent sign (RFC 6874). */
function ipv6Of(text: string): string | undefined {
  const [address = '', written] = text.split(/%(.*)/s, 2);
  if (!isIPv6(address)) return undefined;
  const zone = written?.replace(/^25(?=.)/, '');
  if (zone === undefined) return address;
  return /^[a-z0-9.-]{1,15}$/i.test(zone) ? `${address}%${zone}` : undefined;
}

/** A host name or address without a port, in the form that is dialed: an international name as `xn--…`. */
export function hostOf(text: string): string | undefined {
  if (text.length > LONGEST_HOST) return undefined;
  if (text.includes(':')) return ipv6Of(text);
  if (isHostName(text)) return text;
  const name = INTERNATIONAL.test(text) ? domainToASCII(text) : '';
  return isHostName(name) ? name : undefined;
}

/** Reads `host`, `host:port`, `[IPv6]`, `[IPv6]:port` or a bare IPv6 address, with or without `https://`. */
export function addressOf(text: string): Address | undefined {
  const [, scheme, inUrl = text] = /^(https?):\/\/(.*?)\/?$/i.exec(text) ?? [];
  const [, bracketed, name = inUrl, digits] =
    /^(?:\[([^\]:]*:[^\]]*)\]|([^:[\]]*))(?::([0-9]{1,5}))?$/.exec(inUrl) ?? [];
  const host = hostOf(bracketed ?? name);
  const port = digits === undefined ? undefined : Number(digits);
  if (host === undefined || port === 0 || (port ?? 0) > 65_535) return undefined;
  // A link-local address leads nowhere without its interface.
  if (/^fe[89ab][0-9a-f]:[^%]*$/i.test(host)) return undefined;
  return { secure: scheme === undefined ? undefined : scheme.toLowerCase() === 'https', host, port };
}

/** Reads endpoints separated by commas or white space; at least one. */
export function addressesOf(text: string): readonly Address[] | undefined {
  const parts = text.split(/[\s,]+/).filter((part) => part !== '');
  const addresses = parts.slice(0, MOST_ENDPOINTS).flatMap((part) => addressOf(part) ?? []);
  return addresses.length > 0 && addresses.length === parts.length ? addresses : undefined;
}

/** Adds the default port and scheme to the addresses. An endpoint that is listed twice is returned once. */
export function endpointsOf(addresses: readonly Address[], secure: boolean, port: number): Endpoint[] {
  const endpoints = addresses.map((one) => ({
    ...one,
    secure: one.secure ?? secure,
    port: one.port ?? port,
  }));
  const names = endpoints.map((endpoint) => JSON.stringify(endpoint).toLowerCase());
  return endpoints.filter((_, index) => !names.slice(0, index).includes(names[index] ?? ''));
}
