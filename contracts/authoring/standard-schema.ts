/** A [Standard Schema](https://standardschema.dev), such as a schema of zod, valibot or ArkType. */
export interface StandardSchema<Input = unknown, Output = Input> {
  /** The standard's interface, which the schema library implements. */
  readonly '~standard': {
    readonly version: 1;
    readonly validate: (value: unknown) => unknown;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}
