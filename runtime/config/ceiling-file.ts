/** Reads a ceiling (a policy or a profile) from YAML or JSON. */
import { type Ceiling, checker, type Result } from '../../contracts/index.ts';
import { CeilingSchema } from '../../contracts/schemas.ts';
import { readConfig } from '../../host/config-file.ts';

const check = checker(CeilingSchema);

/** Failures: FILE_UNREADABLE, CONFIG_INVALID with the line and the pointer. */
export const readCeiling = (file: string): Promise<Result<Ceiling>> => readConfig(file, check);
