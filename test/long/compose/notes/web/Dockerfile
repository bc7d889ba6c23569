FROM berth.test/notes-python:1
COPY notes.py /notes.py
ARG VERSION
ENV VERSION=$VERSION
CMD ["python3", "/notes.py"]
