"""Installs llama.cpp and small models, and starts its server."""

import shutil

from harness import cached, conda, fetch, free_port, pip

CHAT_MODEL = "HuggingFaceTB/SmolLM2-135M-Instruct"
EMBEDDING_MODEL = "sentence-transformers/all-MiniLM-L6-v2"


def model(repository):
    """Downloads a model and returns the path of its GGUF file."""
    pip("models", "gguf==0.17.1", "huggingface_hub==0.36.0")

    def install(folder):
        from gguf_model import convert
        from huggingface_hub import hf_hub_download

        for file in "config.json", "tokenizer.json", "tokenizer_config.json", "model.safetensors":
            hf_hub_download(repository, file, local_dir=folder / "source")
        convert(folder / "source", folder / "model.gguf")
        shutil.rmtree(folder / "source")

    return cached(repository.split("/")[1], [repository], install) / "model.gguf"


def start_server(test, repository, *flags):
    """Starts a server that ends with the class `test`, and returns the base URL of its API."""
    program, port = conda("llama.cpp", "llama.cpp=9222=cpu*") / "llama-server", free_port()
    command = [program, "--offline", "--no-webui", "--host", "127.0.0.1", "--port", port, "--threads", 1]
    process = test.start([*command, "--ctx-size", 512, "--parallel", 1, "--model", model(repository), *flags])
    process.wait_for(lambda: fetch(f"http://127.0.0.1:{port}/health")[0] == 200, "the model")
    return f"http://127.0.0.1:{port}/v1"
