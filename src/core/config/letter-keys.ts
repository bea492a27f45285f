/** The settings in which a default dead-letter topic stores whose jobs it holds. Only the controller writes them. */
export const LETTERS_GROUP = "internal.dead.letter.group";
export const LETTERS_SOURCES = "internal.dead.letter.sources";
/** Instead of the sources, if some of them were not recorded. It is no topic's name. */
export const UNKNOWN_SOURCES = "*";

export function isLetterKey(key: string): boolean {
  return key === LETTERS_GROUP || key === LETTERS_SOURCES;
}
