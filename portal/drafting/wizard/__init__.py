"""The wizard in which staff write a brief step by step."""
