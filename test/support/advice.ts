import { partsOf } from '../../src/base/diagnostic.ts';

/** The things to paste in a remedy. */
export const pastesOf = (advice) => partsOf(advice).flatMap((part) => part.paste ?? []);
