/** Keeps the keys of a client from the agent's commands, which inherit its environment and may print it. */
import { anyOf } from '#base/shell/tool-variables.ts';
import { SECRET } from '../../../clients/variables.ts';
import type { ClientCall } from '../client.ts';

const SECRET_NAME = anyOf(`${SECRET}.*`);

/** The shell command that removes the secret variables of the client, except those that the task itself was given. */
export function unsetClientKeys({ environment, execution }: Pick<ClientCall, 'environment' | 'execution'>): string {
  const isClientKey = (name: string): boolean =>
    /^\w+$/.test(name) && SECRET_NAME.test(name) && !(name in execution.environment);
  const names = Object.keys(environment).filter(isClientKey);
  return names.length === 0 ? ':' : `unset ${names.join(' ')}`;
}
