mod csv;
mod media;
mod numbered;
