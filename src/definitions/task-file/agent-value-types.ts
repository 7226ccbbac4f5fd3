/** The types of the values that choose an agent, its executor and its model. */
import { MAX_WORK_CHARS } from '#base/limits/tasks.ts';
import { present } from '#base/values/present.ts';
import {
  COMMAND_FORMS,
  COMMAND_PREFIXES,
  commandLineOf,
  EXECUTOR_NAMES,
  type ExecutorName,
  isExecutorName,
} from '../agents/executor-name.ts';
import { type Problem, quoted, suggestion } from './problems.ts';
import { codeList, LINE, NAME, type ValueType } from './value-types.ts';
import { entriesOf, kindName, type Reader, readText, reject } from './values.ts';

function executor(names: readonly string[]): ValueType<string> {
  const schema = { anyOf: [{ enum: names }, { type: 'string', pattern: `^(${COMMAND_PREFIXES.join('|')})` }] };
  return { ...LINE, name: codeList([...names, ...COMMAND_FORMS]), schema };
}

export const EXECUTOR: ValueType<ExecutorName, string> = {
  ...executor(EXECUTOR_NAMES),
  read(entry, problems) {
    const name = readText(entry, MAX_WORK_CHARS, problems);
    if (name === undefined || isExecutorName(name)) return name;
    const hint = suggestion(name, [...EXECUTOR_NAMES, ...COMMAND_FORMS]);
    return reject(entry.value, `unknown executor ${quoted(name)}; ${hint}`, problems);
  },
};

/** A boolean, or a map with `keys` that chooses the agent of `role`. */
export function agentSwitch<Choice>(
  role: string,
  keys: Readonly<Record<string, { readonly type: ValueType }>>,
): ValueType<boolean | Choice> {
  const names = Object.keys(keys);
  const explain = (key: string): string | undefined =>
    key === 'when' ? `\`when\` applies only to \`review\`, not to the ${role}; remove it` : undefined;
  return {
    name: '`true`, `false` or a map',
    schema: { anyOf: [{ type: 'boolean' }, { $ref: `#/definitions/${role}` }] },
    form: { kind: 'review' },
    read({ key: name, value }, problems) {
      if (value.kind === 'scalar' && typeof value.value === 'boolean') return value.value;
      if (value.kind !== 'map') {
        const message = `\`${name}\` must be \`true\`, \`false\` or a map with ${codeList(names.slice(0, -1))} or \`${names.at(-1)}\`, got ${kindName(value)}; write \`${name}: true\` or \`${name}: { executor: codex }\``;
        return reject(value, message, problems);
      }
      entriesOf(value, { what: quoted(name), keys: names, explain }, problems);
      const values = Object.entries(keys).map(([key, { type }]) => {
        const entry = value.entries.get(key);
        return [key, entry && type.read(entry, problems, value.entries)] as const;
      });
      return present(Object.fromEntries(values)) as Choice;
    },
  };
}

/** The type of an agent, executor or model name. Unlike a blank title, a blank name is invalid from programs too. */
function strictName(type: ValueType<string>, errorOf?: (name: string) => string | undefined): ValueType<string> {
  const read: Reader<string> = (entry, problems, siblings) => {
    const found: Problem[] = [];
    const name = type.read(entry, found, siblings);
    problems.push(...found.map(({ at, message }) => ({ at, message })));
    const error = name === undefined || found.length > 0 ? undefined : errorOf?.(name);
    return error === undefined ? name : reject(entry.value, error, problems);
  };
  return { ...type, read };
}

const MODEL_EXECUTORS = EXECUTOR_NAMES.filter((name) => name !== 'command');

export const ROLE_AGENT = strictName(NAME);

export function executorOf(role: string): ValueType<string> {
  return strictName(executor(MODEL_EXECUTORS), (name) => {
    if (isExecutorName(name) && name !== 'command' && commandLineOf(name)?.trim() !== '') return undefined;
    return `${quoted(name)} cannot run a ${role}; ${suggestion(name, [...MODEL_EXECUTORS, ...COMMAND_FORMS])}`;
  });
}

/** An executor's command line must not take the name for an option. */
export const ROLE_MODEL = strictName(NAME, (name) =>
  name.startsWith('-') ? `invalid model ${quoted(name)}; write a model name such as \`sonnet\`` : undefined,
);
