/** `skein/actor`: defines a durable actor in one file, and types its clients. */
export * from '../contracts/authoring/actor/index.ts';
