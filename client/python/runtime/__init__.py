"""The part of the Python client that is not generated. The wheel contains it as `commons_client._runtime`."""
