/** Reads the PLAIN users of JAAS configurations: of `sasl.jaas.config`, and of Java's login file. */
import { OttlaError } from "../../model/errors.ts";

/** Passwords by user name. */
export type StaticUsers = ReadonlyMap<string, string>;

const PLAIN_MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule";
const MODULE_FORM = `${PLAIN_MODULE} required user_NAME="PASSWORD" ...;`;
const SERVER_SECTION = "KafkaServer";
const SPACE_OR_COMMENT = /\s+|\/\/.*|\/\*[\s\S]*?\*\//y;
const NAME = /[^\s=;"'{}/]+/y;
const FLAG = /(?:required|requisite|sufficient|optional)\b/iy;
const OPTION_NAME = /[^\s=;"']+/y;
const QUOTED = /"(?:\\.|[^\\"])*"|'(?:\\.|[^\\'])*'/y;
const BARE_VALUE = /[^\s;"']+/y;
const ESCAPES: Readonly<Record<string, string>> = { n: "\n", r: "\r", t: "\t" };

interface LoginModule {
  readonly name: string;
  readonly options: ReadonlyMap<string, string>;
}

/** The users of a `sasl.jaas.config`, which has one module. Throws INVALID_CONFIG. */
export function usersOfJaasConfig(field: string, text: string): StaticUsers {
  const refuse = (): never => {
    const message = `${field} is not valid; expected ${MODULE_FORM}`;
    throw new OttlaError("INVALID_CONFIG", message, { field });
  };
  const module = parseLoginModule(text, refuse);
  return module.name === PLAIN_MODULE ? usersOf([module]) : refuse();
}

/** Calls `refuse` unless the text is exactly one module. */
export function parseLoginModule(text: string, refuse: () => never): LoginModule {
  const scanner = new Scanner(text, refuse);
  const module = moduleOf(scanner);
  return scanner.isAtEnd() ? module : refuse();
}

export interface JaasFile {
  /** The variable that names the file, for errors. */
  readonly field: string;
  readonly path: string;
  readonly text: string;
  /** Java's system properties, which a value can refer to as `${name}`. */
  readonly systemProperties: ReadonlyMap<string, string>;
}

/**
 * As in Kafka, the section `<listener>.KafkaServer` replaces `KafkaServer`, and all others are
 * ignored. Throws INVALID_CONFIG, whose message has no text of the file.
 */
export function usersOfJaasFile(file: JaasFile, listenerName: string): StaticUsers {
  const { field, path, systemProperties, text } = file;
  const refuse = (problem: string): never => {
    throw new OttlaError("INVALID_CONFIG", `${field}: the JAAS file ${path} ${problem}`, { field });
  };
  const scanner = new Scanner(text, (line) =>
    refuse(`is not valid in line ${line}; expected ${SERVER_SECTION} { ${MODULE_FORM} };`),
  );
  const sections = new Map<string, readonly LoginModule[]>();
  while (!scanner.isAtEnd()) {
    const name = scanner.quoted() ?? scanner.expect(NAME);
    const modules: LoginModule[] = [];
    scanner.expect(/\{/y);
    while (scanner.take(/\}/y) === undefined) modules.push(moduleOf(scanner));
    scanner.take(/;/y);
    sections.set(name, modules);
  }
  const modules =
    sections.get(`${listenerName.toLowerCase()}.${SERVER_SECTION}`) ?? sections.get(SERVER_SECTION);
  // Left as it is, a reference would be a password that is easy to guess.
  const expand = (value: string): string =>
    value.replace(
      /\$\{([^}]+)\}/g,
      (_, name: string) =>
        systemProperties.get(name) ??
        refuse(`has a password that refers to a system property which ${field} does not set`),
    );
  return usersOf(modules ?? [], expand);
}

/** The first module that has a user decides its password. An empty password defines no user. */
function usersOf(modules: readonly LoginModule[], expand = (value: string) => value): StaticUsers {
  const users = new Map<string, string>();
  for (const { options } of modules.filter(({ name }) => name === PLAIN_MODULE)) {
    for (const [name, value] of options) {
      const user = /^user_(.*)/.exec(name)?.[1];
      if (user === undefined || users.has(user)) continue;
      const password = expand(value);
      if (password !== "") users.set(user, password);
    }
  }
  return users;
}

function moduleOf(scanner: Scanner): LoginModule {
  const name = scanner.expect(NAME);
  scanner.expect(FLAG);
  const options = new Map<string, string>();
  while (scanner.take(/;/y) === undefined) {
    const key = scanner.quoted() ?? scanner.expect(OPTION_NAME);
    scanner.expect(/=/y);
    options.set(key, scanner.quoted() ?? scanner.expect(BARE_VALUE));
  }
  return { name, options };
}

/** Takes tokens by sticky patterns, and skips the spaces and comments between them. */
class Scanner {
  readonly #text: string;
  readonly #refuse: (line: number) => never;
  #at = 0;

  constructor(text: string, refuse: (line: number) => never) {
    this.#text = text;
    this.#refuse = refuse;
  }

  isAtEnd(): boolean {
    return this.take(/$/y) !== undefined;
  }

  take(pattern: RegExp): string | undefined {
    while (this.#match(SPACE_OR_COMMENT) !== undefined);
    return this.#match(pattern);
  }

  expect(pattern: RegExp): string {
    return this.take(pattern) ?? this.#refuse(this.#text.slice(0, this.#at).split("\n").length);
  }

  quoted(): string | undefined {
    return this.take(QUOTED)
      ?.slice(1, -1)
      .replace(/\\(.)/g, (_, char: string) => ESCAPES[char] ?? char);
  }

  #match(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.#at;
    const token = pattern.exec(this.#text)?.[0];
    this.#at += token?.length ?? 0;
    return token;
  }
}
